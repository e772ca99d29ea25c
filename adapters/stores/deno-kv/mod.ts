/**
 * `holdfast/deno`: the health state that all isolates share, in Deno KV.
 *
 * ```ts
 * import { denoKvStore } from "holdfast/deno";
 *
 * const store = denoKvStore();
 * ```
 *
 * Create `db` with `connect(url, { store })`, and put this at the top level of the program:
 *
 * ```ts
 * // Before Deno.serve: Deno Deploy finds crons at the top level, and only there.
 * Deno.cron("database health checks", "* * * * *", async () => {
 *   await db.tick();
 * });
 *
 * // Deno Deploy sends SIGINT, and stops the instance five seconds later.
 * Deno.addSignalListener("SIGINT", () => void db.close().finally(() => Deno.exit()));
 *
 * Deno.serve(async () => Response.json((await db.query("select now()")).rows));
 * ```
 *
 * Run it with `deno run --unstable-kv --unstable-cron --allow-net --allow-env my-app.ts`, or write
 * `"unstable": ["kv", "cron"]` into deno.json. `Deno.openKv()` without a path needs no permission; with one it
 * needs `--allow-read` and `--allow-write` for the path.
 *
 * @module
 */

import type { LeasingStore } from "../../../src/ports/store.ts";
import { cellStore } from "../cell/cell-store.ts";
import type { DenoKvKey } from "./kv.ts";
import { KvCell } from "./kv-cell.ts";
import { KvLeases } from "./leases.ts";
import { type DenoKvSource, handleOf } from "./kv-handle.ts";
import { fits, Inspector, kindOf, type Rules } from "../../../src/ports/inspector.ts";

export type {
  ClaimAnswer,
  ClaimRequest,
  LeaseAnswer,
  LeaseRequest,
  LeasingStore,
  Store,
  StoreTerms,
  StrongStore,
} from "../../../src/ports/store.ts";
export type { DenoKv, DenoKvAtomic, DenoKvCheck, DenoKvEntry, DenoKvKey } from "./kv.ts";
export type { DenoKvSource } from "./kv-handle.ts";

/** These limits keep the prefix plus a lease name within Deno's 2 KiB per key, even at three bytes per character. */
const MAX_PARTS = 5;
const MAX_PART_LENGTH = 100;

/** The options of `denoKvStore()`. */
export interface DenoKvStoreOptions {
  /**
   * A KV database, the promise from `Deno.openKv()`, or a function that opens a database. The function is called at
   * first use, and again after it failed or the database was closed. The store never closes the database.
   * @default {() => Deno.openKv()}
   */
  readonly kv?: DenoKvSource;
  /**
   * The prefix of every key: 1 to 5 parts of up to 100 characters each. Use one prefix per SQL database, because two
   * databases under one prefix share its limits and `command()`. The default is enough if one application with one database
   * uses this KV, as is usual on Deno Deploy and with a local file.
   * @default {["holdfast"]}
   */
  readonly prefix?: DenoKvKey;
}

/**
 * Creates a store in Deno KV. Nothing is opened before the first call.
 *
 * Each process periodically syncs with the store, which takes one strong read and, without a conflict, one write. The
 * shared state takes up to 64 KiB under the key `[...prefix, "belief"]`. Each lease uses one more key, and its fencing
 * token another.
 *
 * Deno KV has no clock, so the store uses `Date.now()` of the writing process. Clock skew shortens or lengthens
 * open-circuit periods and leases by the amount of the skew, which is harmless for a circuit breaker. Code that must
 * not act twice should compare the lease's `token`, which always increases.
 *
 * If a clock is wrong by more than a minute, two processes may hold one lease. Open-circuit periods and failure reports
 * may also expire early, but only once: processes whose clocks are ahead then adopt the slower time. Operator commands
 * do not depend on clocks.
 *
 * One key sustains about fifty writes per second from nearby, and fewer from another continent, so the store limits the
 * sync rate. If processes share a local KV file, a call is retried while another process has the file locked.
 *
 * Deno repeats a failed request to a remote KV until it succeeds. So the stores on one KV database send one read and one
 * write at a time for each key, and a call fails when its time is over: after 5 s, unless it has a signal.
 *
 * Throws an `OptionError` for invalid options. Calls reject with a `StoreError` if `Deno.openKv` or a permission is
 * missing, the database is closed, the value is too large or a lease request is invalid. The error has `overloaded` set
 * if a file stays locked, there were too many write conflicts, or a quota is used up.
 *
 * ```ts
 * const store = denoKvStore({ kv: () => Deno.openKv("/var/lib/shop/holdfast.sqlite") });
 * ```
 */
export function denoKvStore(options: DenoKvStoreOptions = {}): LeasingStore {
  const { kv, prefix = ["holdfast"] } = options;
  checkOptions(options);
  const database = handleOf(kv);
  const leases = new KvLeases(database, prefix);
  return {
    ...cellStore(new KvCell(database, [...prefix, "belief"])),
    lease: (request) => leases.lease(request),
    unlease: (request) => leases.unlease(request),
  };
}

function checkOptions(options: DenoKvStoreOptions): void {
  const inspector = new Inspector(kindOf);
  const rules: Rules<DenoKvStoreOptions> = {
    kv: {
      type: "object function",
      allowed: "a Deno.Kv, a promise of one, or a function that opens one",
    },
    prefix: {
      test: isPrefix,
      allowed: `1 to ${MAX_PARTS} strings of 1 to ${MAX_PART_LENGTH} characters each`,
    },
  };
  // A `Deno.Kv` in place of `{ kv }` would silently select the default database, and so would an unknown option.
  if ("atomic" in options) inspector.add("options", "a Deno.Kv", "{ kv }");
  else inspector.group("", options, rules);
  inspector.finish();
}

function isPrefix(prefix: unknown): boolean {
  return Array.isArray(prefix) && prefix.length > 0 && prefix.length <= MAX_PARTS &&
    prefix.every((part: unknown) => fits(part, { maxLength: MAX_PART_LENGTH }));
}
