/**
 * The operations of a failover on a PostgreSQL server. Each can be repeated safely after a lost response.
 *
 * @module
 */

import type { ServerView } from "../../../../src/model/server-view.ts";
import type { Replication } from "../../../../src/ports/connector.ts";
import { firstRow, type RunQuery, unlessRefused } from "./internal-query.ts";
import { writeConninfo } from "../config/conninfo.ts";
import { clientFailure } from "../protocol/failure.ts";
import { readPrimaryConninfo, withMissingPrivileges } from "./privileges.ts";
import { alterSystem, type SettingChange } from "./server-settings.ts";
import { ServerViewQuery, type UpstreamSettings } from "./server-view.ts";
import { writeQuorum } from "./standby-names.ts";
import {
  fenced,
  formatHostPort,
  parseHostPort,
  pointedAt,
  unfenced,
  upstreamOf,
} from "../config/primary-conninfo.ts";
import { LOCK_IDLE_TIMEOUT_MS, MAX_PROMOTION_POLLS, POLLS_PER_REQUEST } from "./limits.ts";

/**
 * Acquires the failover lock. Advisory locks are per database, so all processes that run failovers of a cluster must
 * connect to the same database. The key is the first 8 bytes of the SHA-256 of "holdfast failover".
 */
const LOCK = `select pg_try_advisory_lock(7519455670322258222)::text as held,
  case when current_setting('idle_session_timeout', true) is not null
    then set_config('idle_session_timeout', '${LOCK_IDLE_TIMEOUT_MS}', false)
  end as ends`;
/** Releases all advisory locks of the session. A single unlock would not release a lock that was acquired twice. */
const UNLOCK = "select pg_advisory_unlock_all()";

const UPSTREAM_SETTINGS = `select current_setting('primary_conninfo') as conninfo,
  current_setting('primary_slot_name') as slot`;

/** Returns whether the server is still a standby, and if so sleeps for a millisecond. */
const STILL_STANDBY = `select standby::text, case when standby then pg_sleep(0.001) end as slept
  from (select pg_is_in_recovery() as standby offset 0) as here`;
/** The SQLSTATE of `pg_promote` on a primary: "recovery is not in progress". */
const NO_STANDBY = "55000";

/** Failover operations on one connection, which must be direct: behind a pooler the advisory lock would be lost. */
export class PgReplication implements Replication {
  readonly #runQuery: RunQuery;
  readonly #viewQuery: ServerViewQuery;
  /** Whether `lock` has set `idle_session_timeout`. */
  #hasIdleTimeout = false;

  constructor(runQuery: RunQuery) {
    this.#runQuery = (text, prepare) =>
      runQuery(text, prepare).catch((error: unknown) =>
        Promise.reject(withMissingPrivileges(error))
      );
    this.#viewQuery = new ServerViewQuery(this.#runQuery);
  }

  view(): Promise<ServerView> {
    return this.#viewQuery.view();
  }

  async lock(): Promise<boolean> {
    const [held, idleTimeout] = firstRow(await this.#runQuery(LOCK, false));
    this.#hasIdleTimeout = idleTimeout !== null;
    return held === "true";
  }

  async unlock(): Promise<void> {
    await this.#runQuery(
      this.#hasIdleTimeout ? `${UNLOCK}; reset idle_session_timeout` : UNLOCK,
      false,
    );
  }

  async fence(): Promise<void> {
    const { conninfo } = await this.#upstreamSettings();
    // A standby without `primary_conninfo` streams no WAL anyway.
    if (conninfo.size === 0) return;
    await alterSystem(this.#runQuery, [["primary_conninfo", writeConninfo(fenced(conninfo))]]);
  }

  async follow(upstream: string): Promise<void> {
    const address = parseHostPort(upstream);
    if (address === undefined) {
      throw refused("The address of the server to follow is not host:port");
    }
    const { conninfo, slot } = await this.#upstreamSettings();
    if (conninfo.size === 0) {
      throw refused(
        "primary_conninfo is empty or unreadable: set it once, with the replication user (and password)",
      );
    }
    const isElsewhere = upstreamOf(unfenced(conninfo)) !== formatHostPort(address);
    const changes: SettingChange[] = [[
      "primary_conninfo",
      writeConninfo(pointedAt(conninfo, address)),
    ]];
    // Clear the replication slot's name, because the slot exists on the previous upstream server. The new upstream
    // would refuse to stream WAL for a slot that it lacks.
    if (slot !== "" && isElsewhere) changes.unshift(["primary_slot_name", ""]);
    await alterSystem(this.#runQuery, changes);
  }

  async promote(): Promise<void> {
    for (let polls = 0; polls < MAX_PROMOTION_POLLS; polls++) {
      if (polls % POLLS_PER_REQUEST === 0) await this.#requestPromotion();
      if (firstRow(await this.#runQuery(STILL_STANDBY, false))[0] === "false") return;
    }
  }

  /**
   * Requests a promotion without waiting, because the wait in `pg_promote(true)` polls only every 100 ms. The request
   * must be repeated: a server that is starting a WAL receiver acts only after `wal_retrieve_retry_interval` (5 s),
   * unless another request wakes it (`WaitForWALToBecomeAvailable`, xlogrecovery.c).
   */
  async #requestPromotion(): Promise<void> {
    await unlessRefused(this.#runQuery("select pg_promote(false)", false), [NO_STANDBY]);
  }

  synchronise(count: number, names: readonly string[]): Promise<void> {
    return alterSystem(this.#runQuery, [[
      "synchronous_standby_names",
      writeQuorum({ count, names }),
    ]]);
  }

  async refuseWrites(refuses: boolean): Promise<void> {
    await alterSystem(this.#runQuery, [[
      "default_transaction_read_only",
      refuses ? "on" : undefined,
    ]]);
    // If postgresql.conf also makes the server read-only, override it: a primary must accept writes.
    if (refuses || !(await this.view()).refusesWrites) return;
    await alterSystem(this.#runQuery, [["default_transaction_read_only", "off"]]);
  }

  /**
   * Returns the standby's `primary_conninfo` and slot name. Values cached by the last `view()` are used if present:
   * they are current, because a failover calls `view()` just before, under the failover lock. The cache is then
   * cleared, because the caller is about to change the settings.
   */
  async #upstreamSettings(): Promise<UpstreamSettings> {
    const { following } = this.#viewQuery;
    this.#viewQuery.following = undefined;
    if (following !== undefined) return following;
    const [setting, slot] = firstRow(await this.#runQuery(UPSTREAM_SETTINGS, false));
    return { conninfo: readPrimaryConninfo(setting), slot: typeof slot === "string" ? slot : "" };
  }
}

function refused(message: string): Error {
  return clientFailure(message, "FAILOVER", "answering", "usable");
}
