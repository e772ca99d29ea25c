/** Clients of one store, over scripted servers with a history. */

import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { replicated, type Server } from "../topology/history.ts";
import { Platform } from "../topology/platform.ts";

export interface Fleet extends ReturnType<typeof replicated> {
  readonly p: Platform;
  readonly a: Server;
  readonly b: Server;
  readonly store: StagedStore;
  readonly create: (options?: Partial<HoldfastOptions>) => Holdfast;
  readonly writeOnce: (
    timeoutMs?: number,
    options?: Partial<HoldfastOptions>,
  ) => ReturnType<Platform["write"]>;
  readonly traffic: (seconds: number, ...clients: Holdfast[]) => Promise<void>;
  readonly record: () => (string | undefined)[];
  readonly failOverAndReturn: (warm: Holdfast) => Promise<void>;
}

export function fleet(count = 2): Fleet {
  const p = new Platform();
  const { servers, endpoints } = replicated(p, count);
  const store = new StagedStore(p.clock);
  const create = (options: Partial<HoldfastOptions> = {}) =>
    p.create(endpoints(), { store, ...options });
  async function writeOnce(timeoutMs?: number, options?: Partial<HoldfastOptions>) {
    const db = create(options);
    // A scripted login brings no report.
    if (store.reports.length === 0) await p.clock.runUntil(db.discover());
    const outcome = await p.write(db, timeoutMs);
    await p.clock.runUntil(db.close());
    return outcome;
  }
  /** Each client writes twice a second. */
  async function traffic(seconds: number, ...clients: Holdfast[]): Promise<void> {
    for (let i = 0; i < 2 * seconds; i++) {
      for (const db of clients) void db.query("insert into t values (1)").catch(String);
      await p.clock.advance(500);
    }
  }
  const record = () => store.cluster.endpoints.map(({ decision }) => decision?.reason);
  const [a, b] = servers;
  async function failOverAndReturn(warm: Holdfast): Promise<void> {
    a.freeze();
    b.promote();
    await traffic(20, warm);
    a.resume();
    a.write(300);
  }
  return {
    p,
    a,
    b,
    servers,
    failOverAndReturn,
    endpoints,
    store,
    create,
    writeOnce,
    traffic,
    record,
  };
}

/** `a` is silent, and a warm client has followed `b`. */
export async function afterFailover(count?: number): Promise<Fleet & { warm: Holdfast }> {
  const f = fleet(count);
  const warm = f.create();
  await f.traffic(3, warm);
  f.a.freeze();
  await f.traffic(3, warm);
  f.b.promote();
  await f.traffic(20, warm);
  return { ...f, warm };
}
