/** A row of the table, and how all of its cells are played under one fault. */

import { startProxy, type TcpProxy } from "../../support/cluster/mod.ts";
import { newKey } from "./application.ts";
import { Cell } from "./cell.ts";
import type { Database } from "./databases.ts";
import type { Ground } from "./ground.ts";
import { type ClientKind, type Deployment, type Setup, type SetupName, SETUPS } from "./setups.ts";

export interface Row<Seen = unknown> {
  readonly title: string;
  /** The client's options. Without a read preference it has one URL. */
  readonly options: Deployment["options"];
  /** Whether the primary is reached through `Stage.proxies`. */
  readonly hasProxy?: boolean;
  /** What is seen where the promise holds. */
  readonly holds: Seen;
  readonly limits: readonly Limit<Seen>[];
  /** Returns what was seen in each of the stage's cells. */
  readonly play: (stage: Stage) => Promise<readonly Seen[]>;
}

/** Cells in which the promise ends early. */
export interface Limit<Seen> {
  readonly setups: readonly SetupName[];
  /** Without it, both kinds. */
  readonly kind?: ClientKind;
  /** What the table says in place of "yes". */
  readonly verdict: string;
  /** The note below the table. */
  readonly because: string;
  /** What is seen there. Several, if a race decides. */
  readonly seen: readonly Seen[];
}

export interface Stage {
  readonly cells: readonly Cell[];
  readonly databases: readonly Database[];
  /** One in front of each primary, behind the poolers and the stand-ins. */
  readonly proxies: readonly TcpProxy[];
  /** Deploys a cell once more, with `Deployment.hasMonitor`. */
  readonly openWithMonitor: (place: Place) => Promise<Cell>;
}

/** Which cell of a row. */
export interface Place {
  readonly setup: Setup;
  readonly kind: ClientKind;
}

export const KINDS: readonly ClientKind[] = ["new", "warm"];

/** In the order of `Stage.cells`. */
export const PLACES: readonly Place[] = SETUPS.flatMap((setup) =>
  KINDS.map((kind) => ({ setup, kind }))
);

export function titleOf({ setup, kind }: Place): string {
  return `${setup.name}, ${kind} client`;
}

export function limitAt<Seen>(
  { limits }: Row<Seen>,
  { setup, kind }: Place,
): Limit<Seen> | undefined {
  return limits.find((limit) => limit.setups.includes(setup.name) && (limit.kind ?? kind) === kind);
}

/** One would do, but on a busy machine a new client can end without having reached its store in time. */
const HEALTHY_READS = 3;

/** Deploys every cell, lets it serve reads while all is well, and plays the row. */
export async function playRow<Seen>(ground: Ground, row: Row<Seen>): Promise<readonly Seen[]> {
  await using opened = new AsyncDisposableStack();
  const { options } = row;
  const hasReplica = options.readPreference !== undefined;
  const databases = Object.values(ground.databases);
  const proxies = new Map<Database, TcpProxy>();
  for (const database of databases) {
    await database.replicate();
    if (row.hasProxy) proxies.set(database, opened.use(await startProxy(database.primary.port)));
  }
  const deployAt = async (place: Place, hasMonitor = false): Promise<Cell> => {
    const { setup: { dialect, deploy }, kind } = place;
    const database = ground.databases[dialect];
    const primary = proxies.get(database) ?? database.primary;
    const ports = hasReplica ? [primary.port, database.replica.port] : [primary.port];
    const send = await deploy({ ground, dialect, kind, hasMonitor, ports, options, opened });
    return new Cell(titleOf(place), database, send);
  };
  const healthy = { server: hasReplica ? "replica" : "primary", rows: 0 } as const;
  const use = async (cell: Cell): Promise<Cell> => {
    for (let i = 0; i < HEALTHY_READS; i++) {
      await cell.readUntil(healthy, () => cell.call({ read: newKey() }));
    }
    return cell;
  };
  const cells = await inAll(PLACES, deployAt);
  return await row.play({
    cells: await inAll(cells, use),
    databases,
    proxies: [...proxies.values()],
    openWithMonitor: async (place) => await use(await deployAt(place, true)),
  });
}

/** Does the work for all at once. After a failure it still waits for the others, so that none outlasts its row. */
export async function inAll<T, R>(all: readonly T[], work: (one: T) => R): Promise<Awaited<R>[]> {
  const running = all.map(async (one) => await work(one));
  await Promise.allSettled(running);
  return await Promise.all(running);
}
