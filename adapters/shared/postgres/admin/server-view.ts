/**
 * Queries a server's replication state in one round trip.
 *
 * @module
 */

import { FENCED, type ServerView } from "../../../../src/model/server-view.ts";
import { firstRow, type RunQuery, unlessRefused } from "./internal-query.ts";
import type { Conninfo } from "../config/conninfo.ts";
import { FROM_READ_ONLY_SETTING, NEWEST_FILE, PRIMARY_TIMELINE } from "./inspect-role.ts";
import { readPrimaryConninfo } from "./privileges.ts";
import { foldName, readQuorum } from "./standby-names.ts";
import { followerName, upstreamOf } from "../config/primary-conninfo.ts";

/**
 * The part of the state that needs no special privilege. It is JSON text, which bypasses custom codecs. LSNs are
 * strings, because JSON numbers lose precision above 2^53.
 *
 * Writes are unavailable while a failover runs this query, so it calls functions instead of the slower system views. It
 * takes 8 ms instead of 15 ms on a new connection, and 1.1 ms instead of 1.5 ms when repeated.
 *
 * - A primary's position is the insert position. Without `synchronous_commit` a commit is acknowledged before it is
 *   flushed, and a switchover must not lose it.
 * - A WAL receiver has a row only once it is connected (`ready_to_display`, `walreceiver.c`). `receivers` also counts
 *   a receiver that started before the standby was fenced off from its primary, and is still connecting.
 * - `writers` counts transactions that have written (`backend_xid`), and those that began before the last configuration
 *   reload, which a new read-only default does not affect. The 50 ms allow for sessions that reload slightly later.
 * - Without `pg_read_all_stats`, the transactions of other sessions are hidden.
 */
const STATE_QUERY = `select json_build_object(
    'standby', standby,
    'position', case when standby
      then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
      else pg_current_wal_insert_lsn()
    end - '0/0'::pg_lsn || '',
    'replayed', pg_last_wal_replay_lsn() - '0/0'::pg_lsn || '',
    'flushed', case when not standby then pg_current_wal_flush_lsn() - '0/0'::pg_lsn || '' end,
    'block', current_setting('wal_block_size'),
    'segment', pg_size_bytes(current_setting('wal_segment_size')) || '',
    'writes', case when not standby then ${PRIMARY_TIMELINE} end,
    'receives', (select json_build_array(received_tli)
      from pg_stat_get_wal_receiver() where pid is not null),
    'conninfo', case when pg_has_role('pg_read_all_settings', 'usage')
      then current_setting('primary_conninfo')
    end,
    'slot', current_setting('primary_slot_name'),
    'cluster', current_setting('cluster_name'),
    'quorum', current_setting('synchronous_standby_names'),
    'readOnly', (select json_build_array(setting, source)
      ${FROM_READ_ONLY_SETTING}),
    'tells', pg_has_role('pg_read_all_stats', 'usage'),
    'sessions', (
      select json_build_object(
        'standbys', json_agg(application_name) filter (
          where pid in (select pid from pg_stat_get_wal_senders() where state = 'streaming')),
        'writers', count(*) filter (where backend_type = 'client backend' and pid <> pg_backend_pid()
          and (backend_xid is not null or xact_start < pg_conf_load_time() + interval '50 ms')),
        'receivers', count(*) filter (where backend_type = 'walreceiver'))
      from pg_stat_get_activity(null)
    )
  )::text from (select pg_is_in_recovery() as standby offset 0) as here`;

/** The result of {@link STATE_QUERY}. */
interface ReplicationStateRow {
  readonly standby: boolean;
  readonly position: string | null;
  readonly replayed: string | null;
  readonly flushed: string | null;
  readonly block: string;
  readonly segment: string;
  /** The timeline that a primary writes. */
  readonly writes: number | null;
  /** The timeline that a standby receives: `[null]` if it is hidden from the role, `null` without a WAL receiver. */
  readonly receives: readonly [timeline: number | null] | null;
  readonly conninfo: string | null;
  readonly slot: string;
  readonly cluster: string;
  readonly quorum: string;
  /** `default_transaction_read_only`, and where it is set. */
  readonly readOnly: readonly [value: string, source: string];
  /** Whether the role has `pg_read_all_stats`, so that `writers` and `receivers` are complete. */
  readonly tells: boolean;
  readonly sessions: {
    readonly standbys: readonly string[] | null;
    readonly writers: number;
    readonly receivers: number;
  };
}

/**
 * Optional subqueries, which are omitted if the server does not support or permit them. Right after a timeline switch,
 * only `newest` (from the WAL file names) shows the timeline of a standby without a WAL receiver.
 */
const EXTRAS = {
  system: "select system_identifier::text from pg_control_system()",
  checkpoint: "select timeline_id from pg_control_checkpoint()",
  newest: NEWEST_FILE,
} as const;

type Extra = keyof typeof EXTRAS;
type ExtraValues = Readonly<Partial<Record<Extra, unknown>>>;

/**
 * Reads the server-wide `default_transaction_read_only` from the configuration files, for a session in which that value
 * is overridden. Needs the privilege to read `pg_file_settings`.
 */
const IN_FILES = `select (select setting from pg_file_settings
  where name = 'default_transaction_read_only' and error is null order by seqno desc limit 1)`;

/** SQLSTATEs of a query that the role may not run, or whose function the server lacks. */
const UNSUPPORTED_OR_FORBIDDEN = ["42501", "42883"];
/** The setting sources that apply to all sessions (`GucSource_Names`, `guc_tables.c`). */
const SERVER_WIDE_SOURCES: ReadonlySet<string> = new Set([
  "default",
  "configuration file",
  "command line",
  "environment variable",
]);

/** A standby's `primary_conninfo` and `primary_slot_name`. */
export interface UpstreamSettings {
  readonly conninfo: Conninfo;
  readonly slot: string;
}

/** Queries one server's replication state, and remembers which parts the server refuses. */
export class ServerViewQuery {
  /** The upstream settings from the last `view`. `PgReplication` clears them before it changes the settings. */
  following: UpstreamSettings | undefined;
  readonly #runQuery: RunQuery;
  #extras = Object.keys(EXTRAS) as Extra[];

  constructor(runQuery: RunQuery) {
    this.#runQuery = runQuery;
  }

  async view(): Promise<ServerView> {
    const [state, extraValues] = await this.#query();
    this.following = { conninfo: readPrimaryConninfo(state.conninfo), slot: state.slot };
    return viewOf(state, extraValues, await this.#refusesWrites(state));
  }

  async #query(): Promise<readonly [state: ReplicationStateRow, extras: ExtraValues]> {
    const all = await unlessRefused(this.#queryWith(this.#extras), UNSUPPORTED_OR_FORBIDDEN);
    if (all !== undefined) return all;
    // The server refused one of the optional subqueries. Try each alone, and remember the subqueries that succeed.
    const allowed: Extra[] = [];
    for (const extra of this.#extras) {
      if (await unlessRefused(this.#runQuery(EXTRAS[extra], false), UNSUPPORTED_OR_FORBIDDEN)) {
        allowed.push(extra);
      }
    }
    this.#extras = allowed;
    return await this.#queryWith(allowed);
  }

  async #queryWith(
    extras: readonly Extra[],
  ): Promise<readonly [state: ReplicationStateRow, extras: ExtraValues]> {
    const columns = extras.map((extra) => `, (${EXTRAS[extra]})::text as ${extra}`).join("");
    const text = `select (${STATE_QUERY}) as state${columns}`;
    const [json, ...values] = firstRow(await this.#runQuery(text, true));
    const extraValues = Object.fromEntries(extras.map((extra, i) => [extra, values[i]]));
    return [JSON.parse(String(json)) as ReplicationStateRow, extraValues];
  }

  async #refusesWrites({ readOnly: [value, source] }: ReplicationStateRow): Promise<boolean> {
    if (SERVER_WIDE_SOURCES.has(source)) return value === "on";
    const answer = await unlessRefused(this.#runQuery(IN_FILES, false), UNSUPPORTED_OR_FORBIDDEN);
    return answer !== undefined && firstRow(answer)[0] === "on";
  }
}

function viewOf(
  state: ReplicationStateRow,
  extraValues: ExtraValues,
  refusesWrites: boolean,
): ServerView {
  const { standby, sessions, receives, tells } = state;
  const conninfo = readPrimaryConninfo(state.conninfo);
  const { count, names } = readQuorum(state.quorum);
  const common = {
    system: typeof extraValues.system === "string" ? extraValues.system : undefined,
    name: foldName(followerName(conninfo, state.cluster)),
    standbys: (sessions.standbys ?? []).map(foldName),
    synchronous: count,
    synchronousNames: names,
    refusesWrites,
    writers: tells ? sessions.writers : undefined,
  };
  if (!standby) {
    const position = withoutHeader(
      big(state.position),
      big(state.block),
      big(state.segment),
    );
    const own = { timeline: state.writes ?? undefined, position, replayed: position };
    const flushed = big(state.flushed);
    return { role: "primary", ...common, ...own, flushed, receiving: false, upstream: "" };
  }
  const upstream = upstreamOf(conninfo);
  return {
    role: "replica",
    ...common,
    timeline: newest([receives?.[0], extraValues.checkpoint, extraValues.newest]),
    position: big(state.position),
    replayed: big(state.replayed),
    receiving: receives !== null || (upstream === FENCED && tells && sessions.receivers > 0),
    upstream,
  };
}

/**
 * At a page boundary the insert position lies after the next page's header (24 bytes, or 40 on a segment's first page).
 * No standby reaches that position until more WAL is written, so the header is subtracted (`XLogBytePosToRecPtr`,
 * `xlog.c`).
 */
function withoutHeader(position: bigint, block: bigint, segment: bigint): bigint {
  if (position % segment === 40n) return position - 40n;
  return position % block === 24n ? position - 24n : position;
}

/** Timelines count from 1. */
function newest(timelines: readonly unknown[]): number | undefined {
  return Math.max(...timelines.map((timeline) => Number(timeline ?? 0))) || undefined;
}

function big(text: string | null): bigint {
  return BigInt(text ?? 0);
}
