/**
 * Queries a server's role (primary or replica), timeline and identity. For a full health check the same statement also
 * asks whether it accepts writes, and for its load.
 *
 * @module
 */

import type { Role } from "../../../../src/model/endpoint.ts";
import { Failure } from "../../../../src/model/failure.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import type { Inspection } from "../../../../src/ports/connector.ts";
import { firstRow, isRefusal, type RunQuery } from "./internal-query.ts";
import { WRITE_COLUMNS } from "./check-writes.ts";
import { LOAD_COLUMNS, readLoad } from "./measure-load.ts";
import { IN_RECOVERY, type Refusals, withStandbyTest } from "./refusals.ts";
import type { Lags } from "./replication-lag.ts";
import { SERVER } from "./server-processes.ts";

/**
 * A primary's timeline: the first eight digits of the current WAL file's name. `pg_control_checkpoint()` still returns
 * the old timeline right after a promotion. Raises an error on a standby.
 */
export const PRIMARY_TIMELINE =
  "('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int";
/** The newest timeline in the names of the WAL files. Reads the WAL directory. */
export const NEWEST_FILE = `select max(('x' || substr(name, 1, 8))::bit(32)::int)
  from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'`;
/** The row of the setting, with its source. */
export const FROM_READ_ONLY_SETTING =
  "from pg_show_all_settings() where name = 'default_transaction_read_only'";
/**
 * Where read-only mode is set, for example by a switchover or by a managed database with a full disk: on the `server`, or
 * for the `login`. A session's own setting does not count. The settings are scanned only if this one is on.
 */
const REFUSES_WRITES =
  `case when not standby and current_setting('default_transaction_read_only') = 'on' then (
    select case when source in ('configuration file', 'command line') then 'server'
      when source in ('global', 'user', 'database user') then 'login' end
    ${FROM_READ_ONLY_SETTING}
  ) end`;
/** Whether it is set for the database, and not overridden. A session keeps that setting as of its login, so the catalog is read. */
const DATABASE_REFUSES = `case when not standby and exists (
    select from pg_db_role_setting, pg_database where datname = current_database()
    and setdatabase = oid and setrole = 0 and setconfig::text ~* 'default_transaction_read_only=(on|[ty1])') then (
    select source in ('configuration file', 'default', 'database')
    ${FROM_READ_ONLY_SETTING}
  ) end`;
/**
 * A FROM clause for the WAL receiver's row. It avoids the view `pg_stat_wal_receiver`, whose privileges are separate
 * from the function's. Without `pg_read_all_stats` only `pid` is visible.
 */
const RECEIVER = "from pg_stat_get_wal_receiver() where pid is not null";
const RECEIVED = `case when standby then (select received_tli ${RECEIVER}) end`;
const RECEIVING = `case when standby then exists (select ${RECEIVER}) end`;
/**
 * The WAL position that the server has received as a standby, or 0 if it has received no WAL since it started. Needs no
 * privilege.
 */
const RECEIVED_POSITION = "coalesce(pg_last_wal_receive_lsn() - '0/0'::pg_lsn, 0)::text";
const REPLAYED_POSITION = "(pg_last_wal_replay_lsn() - '0/0'::pg_lsn)::text";
/** The timeline of a standby without a WAL receiver, from its WAL files. */
const WAL_FILE_TIMELINE =
  `case when standby and not exists (select ${RECEIVER}) then (${NEWEST_FILE}) end`;
/** The timeline of the last restartpoint, from the control file. Needs no privilege, but may be minutes old. */
const REPLAYED = "case when standby then (select timeline_id from pg_control_checkpoint()) end";
/** The timeline of the last data page that was flushed, from the control file. */
const FLUSHED =
  "case when standby then (select min_recovery_end_timeline from pg_control_recovery()) end";
const SYSTEM = "(select system_identifier::text from pg_control_system())";
/**
 * The number of a primary's standbys. WAL senders for logical replication and backups are excluded, as far as the
 * user's privileges allow identifying them, and so are the usual archivers, whose names every role can see.
 */
const FOLLOWERS = `case when not standby then (
    select count(*)::int from pg_stat_get_wal_senders() as sender
    where coalesce(state, 'streaming') in ('streaming', 'catchup') and not exists (
      select from pg_get_replication_slots() where active_pid = sender.pid and slot_type = 'logical')
    and not exists (select from pg_stat_get_activity(sender.pid)
      where application_name ~ '^(pg_receivewal|pg_basebackup|barman_)')
  ) end`;
/** The transaction ID after the last completed one. A commit that waits for a synchronous replica is not complete. */
const TRANSACTIONS = "txid_snapshot_xmax(txid_current_snapshot())::text";
/**
 * How many transaction IDs have ended, if the WAL ends with a page. Only then can its last record be cut: the WAL writer
 * flushes whole pages (`XLogBackgroundFlush`, xlog.c). A standby's snapshot does not list the running transactions, so each
 * ID is looked up, for up to 10,000 of them (our choice). Every page size is a multiple of 1024.
 */
const ENDED = `case when (case when standby then pg_last_wal_receive_lsn()
    else pg_current_wal_flush_lsn() end - '0/0'::pg_lsn) % 1024 = 0 then (
    select high - (select count(*) from generate_series(low, high - 1) as id where txid_status(id) = 'in progress')
    from txid_current_snapshot() as seen, txid_snapshot_xmin(seen) as low, txid_snapshot_xmax(seen) as high
    where high - low <= 10000
  )::text end`;
const REPLICATED = "extract(epoch from pg_last_xact_replay_timestamp()) * 1000";
const WRITTEN = "case when not standby then (pg_current_wal_flush_lsn() - '0/0'::pg_lsn)::text end";
/**
 * How many rows a primary has changed itself: replay counts none, and a crash resets the counters. Before PostgreSQL 15
 * the question would wait for the statistics collector. What ANALYZE writes is left out: the rows of `pg_statistic`,
 * `pg_statistic_ext_data` and their TOAST tables, whose OIDs are fixed.
 */
const CHANGED_ROWS = `case when not standby and current_setting('server_version_num')::int >= 150000
    and current_setting('track_counts') = 'on' then (
    select pg_stat_get_db_tuples_inserted(oid) + pg_stat_get_db_tuples_updated(oid) + pg_stat_get_db_tuples_deleted(oid) - (
      select sum(pg_stat_get_tuples_inserted(id) + pg_stat_get_tuples_updated(id) + pg_stat_get_tuples_deleted(id))
      from unnest('{2619,2840,3429,3430}'::oid[]) as id)
    from pg_database where datname = current_database()
  )::text end`;
/** The time of the last checkpoint, if no transaction has written since. ALTER DATABASE would be one. */
const UNCHANGED_SINCE =
  `(select extract(epoch from checkpoint_time) * 1000 from pg_control_checkpoint()
    where age(split_part(next_xid, ':', 2)::xid) = 0)`;

const NOW = "extract(epoch from clock_timestamp()) * 1000";

/** The SQL expression for each column of the role query. */
const ROLE_PARTS = {
  generation: `case when not standby then ${PRIMARY_TIMELINE} end`,
  system: SYSTEM,
  refuses: REFUSES_WRITES,
  followers: FOLLOWERS,
  transactions: TRANSACTIONS,
  replicatedAt: REPLICATED,
  position: WRITTEN,
  reportedAt: NOW,
  receiving: RECEIVING,
  received: RECEIVED,
  replayed: REPLAYED,
  kept: WAL_FILE_TIMELINE,
  server: SERVER,
  flushed: FLUSHED,
  receivedPosition: RECEIVED_POSITION,
  replayedPosition: REPLAYED_POSITION,
  subscribes: "exists (select from pg_subscription)",
  databaseRefuses: DATABASE_REFUSES,
  changedRows: CHANGED_ROWS,
  checkpointPosition:
    "(select (checkpoint_lsn - '0/0'::pg_lsn)::text from pg_control_checkpoint())",
  reloadedAt: "extract(epoch from pg_conf_load_time()) * 1000",
  unchangedSince: UNCHANGED_SINCE,
  databaseId: "(select oid::text from pg_database where datname = current_database())",
  databaseName: "current_database()::text",
  endedTransactions: ENDED,
} as const;

/** With those of a full check. */
const PARTS = { ...ROLE_PARTS, ...WRITE_COLUMNS, ...LOAD_COLUMNS, measuredAt: NOW } as const;

type RoleColumn = keyof typeof PARTS;

const ALL = Object.keys(ROLE_PARTS) as RoleColumn[];
const FULL = Object.keys(PARTS) as RoleColumn[];

interface ColumnQuery {
  readonly text: string;
  readonly parts: readonly RoleColumn[];
}

/**
 * The column lists to try, longest first. The shorter lists are fallbacks for a server that rejects the query without
 * naming the unsupported or forbidden function.
 */
const COLUMN_LISTS: readonly (readonly RoleColumn[])[] = [
  ALL,
  ["generation", "system", "refuses", "replayed", "server"],
  ["system", "refuses", "replayed", "server"],
  [],
];

const FROM_STANDBY = `from (select ${IN_RECOVERY} as standby offset 0) as here`;

/**
 * Queries the server's role, omitting values that the server refuses. Rejects with a `Failure` on other errors.
 *
 * @param lags given for a full check
 */
export async function inspectRole(
  runQuery: RunQuery,
  refusals: Refusals,
  reportedRole: (() => Role | undefined) | undefined,
  lags?: Lags,
): Promise<Inspection> {
  const first = firstQuery(refusals, lags);
  if (first !== undefined) {
    const row = await refusals.row(runQuery, first.text);
    if (row === undefined) await refusals.refresh(runQuery);
    const report = row && firstReport(refusals, row, first, lags);
    if (report !== undefined) return report;
  }
  // The loop terminates, because each refusal rules out one more query.
  for (let next = nextQuery(refusals, lags); next !== undefined; next = nextQuery(refusals, lags)) {
    const values = await refusals.row(runQuery, next.text);
    if (values !== undefined) return inspection(values, next, lags);
  }
  const setting = await refusals.row(runQuery, "show transaction_read_only");
  if (setting === undefined) await runQuery("select 1", true);
  return bareReport(setting?.[0], reportedRole?.());
}

/** The first query of {@link inspectRole}, for a caller that sends it in one request with another query. */
export interface RoleQuery {
  readonly text: string;
  /** Converts the query's result to a report. Returns `undefined` if more queries are needed. */
  read(answer: Answer | Failure): Inspection | undefined;
}

/** Returns the query with which {@link inspectRole} would begin, or `undefined` if the server is known to refuse it. */
export function firstRoleQuery(refusals: Refusals, lags?: Lags): RoleQuery | undefined {
  const first = firstQuery(refusals, lags);
  const query = first ?? nextQuery(refusals, lags);
  if (query === undefined || !refusals.allows(query.text)) return undefined;
  const { text } = query;
  return {
    text,
    read(answer) {
      if (!(answer instanceof Failure)) {
        const row = firstRow(answer);
        return first ? firstReport(refusals, row, first, lags) : inspection(row, query, lags);
      }
      if (isRefusal(answer)) refusals.note(text, answer);
      return undefined;
    },
  };
}

/** The query that also looks up the privileges, if that is due. Only a full check renews them. */
function firstQuery(refusals: Refusals, lags: Lags | undefined): ColumnQuery | undefined {
  if (!(lags ? refusals.isExpired : refusals.isNew)) return undefined;
  // Under PostgreSQL's default privileges, every user may query all columns but one.
  const parts = (lags ? FULL : ALL).filter((part) =>
    refusals.isNew ? part !== "kept" : isAllowed(refusals, part)
  );
  const columns = ["standby", ...parts.map((part) => PARTS[part])].join();
  const text = refusals.firstQuery(
    withStandbyTest(columns, refusals),
    withStandbyTest(FROM_STANDBY, refusals),
  );
  return { text, parts };
}

function isAllowed(refusals: Refusals, part: RoleColumn): boolean {
  return refusals.allows(withStandbyTest(PARTS[part], refusals));
}

/**
 * Builds a report from the first query's row. Returns `undefined` if another query is needed: either the user lacks a
 * privilege, or the server is a standby without a WAL receiver whose timeline can be read from its WAL files.
 */
function firstReport(
  refusals: Refusals,
  row: readonly unknown[],
  query: ColumnQuery,
  lags: Lags | undefined,
): Inspection | undefined {
  const values = refusals.readFirstResult(row);
  const report = values && inspection(values, query, lags);
  if (query.parts.includes("kept")) return report;
  return report?.receiving === false && refusals.allows(WAL_FILE_TIMELINE) ? undefined : report;
}

/**
 * The report for a server that refuses every role query. `readOnly` is the value of `transaction_read_only`, and
 * `reported` comes from ParameterStatus. A writable server counts as the primary regardless of `reported`, because a
 * pooler may repeat a status from before a promotion.
 */
function bareReport(readOnly: unknown, reported: Role | undefined): RoleReport {
  if (readOnly === "on") return { role: reported ?? "replica" };
  if (reported === undefined) return { role: "primary", isAssumed: true };
  return { role: readOnly === "off" ? "primary" : reported };
}

/** The most complete query that the server is not known to refuse. */
function nextQuery(
  refusals: Refusals,
  lags: Lags | undefined,
): ColumnQuery | undefined {
  for (const wanted of lags ? [FULL, ...COLUMN_LISTS] : COLUMN_LISTS) {
    const parts = wanted.filter((part) => isAllowed(refusals, part));
    const columns = parts.map((part, i) => `${PARTS[part]} as part${i}`).join(",\n  ");
    // `random()` bypasses query caches (Hyperdrive caches reads for a minute).
    const query = parts.length === 0
      ? `select ${IN_RECOVERY} as recovering, random() as uncached`
      : `select standby as recovering, ${columns}, random() as uncached ${FROM_STANDBY}`;
    const text = withStandbyTest(query, refusals);
    if (refusals.allows(text)) return { text, parts };
  }
  return undefined;
}

type Reported = Partial<Record<RoleColumn, unknown>>;

function inspection(
  [recovering, ...values]: readonly unknown[],
  { parts }: ColumnQuery,
  lags: Lags | undefined,
): Inspection {
  const reported: Reported = Object.fromEntries(parts.map((part, i) => [part, values[i]]));
  const report = roleReport(recovering, reported);
  const { readWrite, nearWraparound, measuredAt, reportedAt } = reported;
  if (lags === undefined || typeof readWrite !== "boolean") return report;
  return {
    ...report,
    ...(readWrite && nearWraparound === true ? {} : { writable: readWrite }),
    vitals: readLoad(reported, lags),
    measuringMs: Number(measuredAt) - Number(reportedAt) || 0,
  };
}

/** A former primary keeps its counters as a standby. More rows than bytes of WAL since the promotion are such a count. */
function ownWrites(
  { changedRows, position, replayedPosition }: Reported,
): Pick<RoleReport, "hasWritten"> {
  const walBytes = Number(position) - Number(replayedPosition ?? 0);
  if (typeof changedRows !== "string" || Number(changedRows) > walBytes) return {};
  return { hasWritten: Number(changedRows) > 0 };
}

function roleReport(recovering: unknown, reported: Reported): RoleReport {
  const { databaseId: id, databaseName: name } = reported;
  const identity = {
    ...(typeof id === "string" && typeof name === "string" ? { database: { id, name } } : {}),
    ...(typeof reported.system === "string" ? { system: reported.system } : {}),
    ...(typeof reported.server === "string" ? { server: reported.server } : {}),
    ...numbers(reported, [
      "transactions",
      "endedTransactions",
      "replicatedAt",
      "reportedAt",
      "replayedPosition",
    ]),
  };
  if (recovering !== true) {
    const { replayedPosition } = reported;
    const hasStreamed = Number(reported.receivedPosition) > 0;
    // A primary keeps its last replayed position until a restart. Crash recovery leaves one too, but neither of these.
    const isPromoted = hasStreamed || "replicatedAt" in identity;
    const hasCrashed = typeof replayedPosition === "string" && !isPromoted;
    return {
      role: "primary",
      ...identity,
      ...readOnlyMode(reported),
      ...(hasCrashed ? {} : ownWrites(reported)),
      ...numericField("startedAt", Number(identity.server) * 1_000),
      ...(typeof reported.subscribes === "boolean" ? { isSubscriber: reported.subscribes } : {}),
      ...numbers(reported, ["generation", "followers", "position", "checkpointPosition"]),
      ...(isPromoted ? numericField("forkedAt", replayedPosition) : {}),
      ...(hasStreamed ? { hasStreamed } : {}),
    };
  }
  return {
    role: "replica",
    ...identity,
    ...numericField("timeline", reported.received ?? reported.kept),
    ...numericField(
      "replayedTimeline",
      Math.max(Number(reported.replayed ?? 0), Number(reported.flushed ?? 0)) || undefined,
    ),
    ...numericField("receivedPosition", reported.receivedPosition),
    ...(typeof reported.receiving === "boolean" ? { receiving: reported.receiving } : {}),
  };
}

function readOnlyMode(
  { refuses, databaseRefuses, reportedAt, reloadedAt, unchangedSince }: Reported,
): Partial<RoleReport> {
  const since = refuses === "server" ? reloadedAt : unchangedSince;
  const readOnlyMs = Number(reportedAt) - Number(since ?? reportedAt) || 0;
  if (refuses === "server") return { refusesWrites: true, readOnlyMs };
  if (databaseRefuses === true) return { isReadOnly: true, readOnlyMs };
  return refuses === "login" ? { isReadOnly: true } : {};
}

/** The columns that have the names of their fields. */
function numbers(
  reported: Reported,
  names: readonly (RoleColumn & keyof RoleReport)[],
): Partial<RoleReport> {
  return Object.assign({}, ...names.map((name) => numericField(name, reported[name]))) as Partial<
    RoleReport
  >;
}

function numericField<Name extends keyof RoleReport>(
  name: Name,
  reported: unknown,
): Partial<RoleReport> {
  const number = Number(reported ?? Number.NaN);
  return Number.isFinite(number) ? { [name]: number } : {};
}
