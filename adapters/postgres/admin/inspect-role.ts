/**
 * Who the database is, by its own account.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import type { RoleReport } from "../../../src/ports.ts";
import { type Ask, firstRow, isRefusal } from "./ask.ts";
import { SERVER } from "./server-processes.ts";

/**
 * A primary's timeline: the first eight digits of the current WAL file's name (right after a promotion
 * `pg_control_checkpoint()` still tells the old one). A standby refuses to tell.
 */
export const OWN_TIMELINE =
  "('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int";
/** The newest timeline that a WAL file is named after. A folder is read for it. */
export const NEWEST_FILE = `select max(('x' || substr(name, 1, 8))::bit(32)::int)
  from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'`;
/**
 * What a switchover sets for the whole server, and managed databases when their disk is full. A role's own default, or a
 * session's, is its owner's wish. All settings are only gone through where there is reason to.
 */
const REFUSES =
  `not standby and current_setting('default_transaction_read_only') = 'on' and exists (
    select from pg_show_all_settings()
    where name = 'default_transaction_read_only' and source in ('configuration file', 'command line')
  )`;
/** Who may not read all statistics sees only that there is a receiver. */
const RECEIVED = "(select received_tli from pg_stat_wal_receiver)";
const RECEIVING = "case when standby then exists (select from pg_stat_wal_receiver) end";
/** Of a standby that nobody sends anything. */
const KEPT = `case when standby and not exists (select from pg_stat_wal_receiver)
  then (${NEWEST_FILE}) end`;
/** A checkpoint that was replayed: open to everybody, but minutes old. */
const REPLAYED = "case when standby then (select timeline_id from pg_control_checkpoint()) end";
const SYSTEM = "(select system_identifier::text from pg_control_system())";
/** Who follows a primary: not who takes single tables from it, nor a backup, as far as one may see that. */
const FOLLOWERS = `case when not standby then (
    select count(*)::int from pg_stat_get_wal_senders() as sender
    where coalesce(state, 'streaming') in ('streaming', 'catchup') and not exists (
      select from pg_get_replication_slots() where active_pid = sender.pid and slot_type = 'logical')
  ) end`;
/** The number of the next transaction. One that waits for a synchronous replica has not ended, and does not count. */
const TRANSACTIONS = "txid_snapshot_xmax(txid_current_snapshot())::text";
const REPLICATED = "extract(epoch from pg_last_xact_replay_timestamp()) * 1000";
const WRITTEN = "case when not standby then (pg_current_wal_flush_lsn() - '0/0'::pg_lsn)::text end";
/**
 * What was replayed before the promotion. It is forgotten with the next start; after a crash there is the end of what was
 * replayed then, and neither a stream nor the time of a commit.
 */
const FORKED = `case when not standby and
    (pg_last_wal_receive_lsn() is not null or pg_last_xact_replay_timestamp() is not null)
    then (pg_last_wal_replay_lsn() - '0/0'::pg_lsn)::text end`;

/** Everything that is asked, by what it is called here. */
const PARTS = {
  generation: `case when not standby then ${OWN_TIMELINE} end`,
  system: SYSTEM,
  refuses: REFUSES,
  followers: FOLLOWERS,
  transactions: TRANSACTIONS,
  replicatedAt: REPLICATED,
  position: WRITTEN,
  forkedAt: FORKED,
  reportedAt: "extract(epoch from clock_timestamp()) * 1000",
  receiving: RECEIVING,
  received: RECEIVED,
  replayed: REPLAYED,
  kept: KEPT,
  server: SERVER,
} as const;

type Part = keyof typeof PARTS;

const ALL = Object.keys(PARTS) as Part[]; // its own keys

/** The same question with less and less in it, for who may not call the functions, or has a server without them. */
const QUESTIONS: readonly (readonly Part[])[] = [
  ALL,
  ALL.filter((part) => part !== "kept"),
  ["generation", "system", "refuses", "receiving", "received", "replayed", "server"],
  ["generation"],
  [],
];

/** What calls `random()` no cache on the way answers (Hyperdrive keeps reads for a minute). */
const TEXTS: readonly string[] = QUESTIONS.map((parts) =>
  [
    `select standby as recovering`,
    ...parts.map((part, i) => `${PARTS[part]} as part${i}`),
    `random() as uncached from (select pg_is_in_recovery() as standby offset 0) as here`,
  ].join(",\n  ")
);

/** Asks one server who it is, and remembers what it does not tell. */
export class Inspection {
  readonly #ask: Ask;
  /** Which of the questions it answers. */
  #question = 0;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  async report(): Promise<RoleReport> {
    for (;;) {
      try {
        const answer = await this.#ask(TEXTS[this.#question] ?? "", true);
        return roleReport(answer, QUESTIONS[this.#question] ?? []);
      } catch (error) {
        if (this.#question + 1 >= QUESTIONS.length || !isRefusal(error)) throw error;
        this.#question++;
      }
    }
  }
}

function roleReport(answer: Answer, parts: readonly Part[]): RoleReport {
  const [recovering, ...values] = firstRow(answer);
  const told: Partial<Record<Part, unknown>> = Object.fromEntries(
    parts.map((part, i) => [part, values[i]]),
  );
  const which = {
    ...(typeof told.system === "string" ? { system: told.system } : {}),
    ...(typeof told.server === "string" ? { server: told.server } : {}),
    ...given("transactions", told.transactions),
    ...given("replicatedAt", told.replicatedAt),
  };
  if (recovering !== true) {
    return {
      role: "primary",
      ...which,
      ...given("generation", told.generation),
      ...(told.refuses === true ? { refusesWrites: true } : {}),
      ...given("followers", told.followers),
      ...given("position", told.position),
      ...given("forkedAt", told.forkedAt),
      ...given("reportedAt", told.reportedAt),
    };
  }
  return {
    role: "replica",
    ...which,
    ...given("timeline", told.received ?? told.kept),
    ...given("replayedTimeline", told.replayed),
    ...(typeof told.receiving === "boolean" ? { receiving: told.receiving } : {}),
  };
}

function given<Name extends keyof RoleReport>(name: Name, told: unknown): Partial<RoleReport> {
  const number = Number(told ?? Number.NaN);
  return Number.isFinite(number) ? { [name]: number } : {};
}
