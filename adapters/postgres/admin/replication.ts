/**
 * What a failover asks of a PostgreSQL server. Each call may be made again after a lost answer.
 *
 * @module
 */

import type { ServerView } from "../../../src/model/server-view.ts";
import type { Replication } from "../../../src/ports.ts";
import { type Ask, firstRow, unlessRefused } from "./ask.ts";
import { writeConninfo } from "../config/conninfo.ts";
import { clientFailure } from "../protocol/failure.ts";
import { readPrimaryConninfo, withMissingPrivileges } from "./privileges.ts";
import { type Change, change } from "./server-settings.ts";
import { type Following, ServerViewQuery } from "./server-view.ts";
import { writeQuorum } from "./standby-names.ts";
import {
  fenced,
  pointedAt,
  readPlace,
  unfenced,
  upstreamOf,
  writePlace,
} from "../config/primary-conninfo.ts";

/**
 * How long a session with a lock may ask nothing before the server ends it (PostgreSQL 14). Whoever is frozen, or cut
 * off, or has lost its machine, would keep everybody else from a failover for as long as TCP lasts: two hours.
 */
const LEFT_MS = 15_000;

/**
 * One for all databases of a server would be better, but a lock is of the database that a session is in: whoever
 * carries out failovers of one cluster connects to the same one. The first 8 bytes of the SHA-256 of
 * "holdfast failover".
 */
const LOCK = `select pg_try_advisory_lock(7519455670322258222)::text as held,
  case when current_setting('idle_session_timeout', true) is not null
    then set_config('idle_session_timeout', '${LEFT_MS}', false)
  end as ends`;
/** Each time that it was taken counts. */
const UNLOCK = "select pg_advisory_unlock_all()";

const FOLLOWS = `select current_setting('primary_conninfo') as conninfo,
  current_setting('primary_slot_name') as slot`;

/** Whether it is yet to become the primary; if so, the answer takes a millisecond. */
const STILL_STANDBY = `select standby::text, case when standby then pg_sleep(0.001) end as nap
  from (select pg_is_in_recovery() as standby offset 0) as here`;
/** Most promotions take 3 to 30 ms. Of one that takes longer `view` tells. */
const MAX_LOOKS = 50;
/** After so many looks it is asked again. */
const LOOKS_PER_WORD = 4;
/** What a primary says to that: "recovery is not in progress". */
const NO_STANDBY = "55000";

/** Over one connection, which must lead to the server itself: a pooler's would lose the lock. */
export class PgReplication implements Replication {
  readonly #ask: Ask;
  readonly #viewing: ServerViewQuery;
  /** Whether the session was told when to end. */
  #ends = false;

  constructor(ask: Ask) {
    this.#ask = (text, prepare) =>
      ask(text, prepare).catch((error: unknown) => Promise.reject(withMissingPrivileges(error)));
    this.#viewing = new ServerViewQuery(this.#ask);
  }

  view(): Promise<ServerView> {
    return this.#viewing.view();
  }

  async lock(): Promise<boolean> {
    const [held, ends] = firstRow(await this.#ask(LOCK, false));
    this.#ends = ends !== null;
    return held === "true";
  }

  async unlock(): Promise<void> {
    await this.#ask(this.#ends ? `${UNLOCK}; reset idle_session_timeout` : UNLOCK, false);
  }

  async fence(): Promise<void> {
    const { conninfo } = await this.#follows();
    // Nobody sends it anything as it is.
    if (conninfo.size === 0) return;
    await change(this.#ask, [["primary_conninfo", writeConninfo(fenced(conninfo))]]);
  }

  async follow(upstream: string): Promise<void> {
    const place = readPlace(upstream);
    if (place === undefined) throw refused("The address of the server to follow is not host:port");
    const { conninfo, slot } = await this.#follows();
    if (conninfo.size === 0) {
      throw refused(
        "Its primary_conninfo is empty or unreadable: set it once, with the user (and password) to follow with",
      );
    }
    const isElsewhere = upstreamOf(unfenced(conninfo)) !== writePlace(place);
    const changes: Change[] = [["primary_conninfo", writeConninfo(pointedAt(conninfo, place))]];
    // The slot is one of the server before. Where it is not, nothing would ever be sent.
    if (slot !== "" && isElsewhere) changes.unshift(["primary_slot_name", ""]);
    await change(this.#ask, changes);
  }

  async promote(): Promise<void> {
    for (let looks = 0; looks < MAX_LOOKS; looks++) {
      if (looks % LOOKS_PER_WORD === 0) await this.#sayPromote();
      if (firstRow(await this.#ask(STILL_STANDBY, false))[0] === "false") return;
    }
  }

  /**
   * A server that is told while it starts a receiver heeds it only after `wal_retrieve_retry_interval`, 5 seconds, unless
   * it is woken once more (`WaitForWALToBecomeAvailable`, xlogrecovery.c). To wait by `pg_promote(true)` would be to poll
   * every 100 ms.
   */
  async #sayPromote(): Promise<void> {
    await unlessRefused(this.#ask("select pg_promote(false)", false), [NO_STANDBY]);
  }

  synchronise(count: number, names: readonly string[]): Promise<void> {
    return change(this.#ask, [["synchronous_standby_names", writeQuorum({ count, names })]]);
  }

  async refuseWrites(refuses: boolean): Promise<void> {
    await change(this.#ask, [["default_transaction_read_only", refuses ? "on" : undefined]]);
    // A replica's postgresql.conf may say so as well: as a primary it is to take writes.
    if (refuses || !(await this.view()).refusesWrites) return;
    await change(this.#ask, [["default_transaction_read_only", "off"]]);
  }

  /** A failover has just looked, and has the lock: nobody can write meanwhile, so it is not asked again. */
  async #follows(): Promise<Following> {
    const { following } = this.#viewing;
    this.#viewing.following = undefined;
    if (following !== undefined) return following;
    const [told, slot] = firstRow(await this.#ask(FOLLOWS, false));
    return { conninfo: readPrimaryConninfo(told), slot: typeof slot === "string" ? slot : "" };
  }
}

function refused(message: string): Error {
  return clientFailure(message, "FAILOVER", "answering", "usable");
}
