/**
 * What faults and the operator have in their hands.
 */

import type { Random } from "../../../src/ports/runtime.ts";
import type { Client } from "./client.ts";
import type { Promoter } from "./client-options.ts";
import type { Ring } from "./ring.ts";

/** A run's pieces. */
export interface Stage {
  readonly ring: Ring;
  readonly clients: readonly Client[];
  readonly random: Random;
  readonly promoter: Promoter;
  /** Writes a line into the run's log. */
  readonly say: (line: string) => void;
}
