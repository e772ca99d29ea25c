/** What all parts of a run have in common. */

import type { Random } from "../../../../src/ports/runtime.ts";
import type { Agenda } from "../fleet/agenda.ts";
import type { Network } from "./network.ts";
import type { Server } from "./server.ts";
import type { Watch } from "./watch.ts";

export interface World {
  readonly agenda: Agenda;
  readonly random: Random;
  readonly network: Network;
  readonly watch: Watch;
  readonly servers: readonly Server[];
  /** How many standbys confirm each commit. */
  readonly synchronous: number;
  /** Hears what happens, when somebody wants to read it. */
  readonly tell: ((what: string) => void) | undefined;
}

export function serverAt(world: World, address: string): Server | undefined {
  return world.servers.find((server) => server.address === address);
}

/** A draw between two bounds. */
export function between(random: Random, least: number, most: number): number {
  return least + random() * (most - least);
}
