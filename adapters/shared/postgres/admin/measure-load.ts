/**
 * Queries a server's connection usage, replication lag and WAL position in one round trip.
 *
 * @module
 */

import type { Vitals } from "../../../../src/ports/connector.ts";
import { jsonArray, type RunQuery } from "./internal-query.ts";
import { type Refusals, withStandbyTest } from "./refusals.ts";
import { LAG, type Lags, readApplyDelay } from "./replication-lag.ts";

/**
 * Returns the server's connection counts as `[used, max]`. Counting backend IDs takes 0.3 µs per session, compared with
 * 9 µs for `pg_stat_activity` and 1 µs for `pg_stat_database` (measured with 600 sessions in three databases). The
 * count needs no privilege, but includes parallel and autovacuum workers, which only a privileged read of
 * `pg_stat_activity` could exclude.
 *
 * `max` excludes reserved connection slots, because an application is refused (SQLSTATE 53300) when only those are
 * left.
 */
const CONNECTIONS = `select json_build_array(
    count(*),
    current_setting('max_connections')::int
      - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0)
  )::text
  from pg_stat_get_backend_idset() as backend where pg_stat_get_backend_dbid(backend) <> 0`;

/**
 * Returns the WAL position as `[bytes]`, in text form because JSON numbers lose precision above 2^53. A standby's
 * position includes WAL that is received but not yet replayed, because a promotion replays that WAL first.
 */
const POSITION = `select json_build_array((case
    when pg_is_in_recovery() then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
    else pg_current_wal_lsn()
  end - '0/0'::pg_lsn)::text)::text`;

/** The SQL expression for each part of the load. */
export const LOAD_COLUMNS: Readonly<Record<LoadColumn, string>> = {
  connections: `(${CONNECTIONS})`,
  lag: `(${LAG})`,
  walPosition: `(${POSITION})`,
};

type LoadColumn = "connections" | "lag" | "walPosition";

/** Reads the values of {@link LOAD_COLUMNS}, of which any may be missing. */
export function readLoad(values: Partial<Record<LoadColumn, unknown>>, lags: Lags): Vitals {
  const [used, max] = jsonArray(values.connections);
  const lag = jsonArray(values.lag);
  const lagMs = lags.read(lag);
  const applyDelayMs = readApplyDelay(lag);
  const [position] = jsonArray(values.walPosition);
  return {
    ...typeof used === "number" && typeof max === "number" &&
      { connectionsUsed: used, connectionsMax: max },
    ...lagMs !== undefined && { lagMs },
    ...applyDelayMs !== undefined && { applyDelayMs },
    ...typeof position === "string" && { position: BigInt(position) },
  };
}

/**
 * Measures the server's load, omitting values whose query the server does not support or permit. Rejects with a
 * `Failure` on other errors.
 */
export async function measureLoad(
  runQuery: RunQuery,
  refusals: Refusals,
  lags: Lags,
): Promise<Vitals> {
  await refusals.refresh(runQuery);
  const all = Object.keys(LOAD_COLUMNS) as LoadColumn[];
  const textOf = (parts: readonly LoadColumn[]): string => {
    const columns = parts.map((part, i) => `${LOAD_COLUMNS[part]} as part${i}`);
    // `random()` bypasses query caches (Hyperdrive caches reads for a minute).
    return withStandbyTest(`select ${columns.join(", ")}, random() as uncached`, refusals);
  };
  const measure = async (parts: readonly LoadColumn[]): Promise<Vitals | undefined> => {
    const values = await refusals.row(runQuery, textOf(parts));
    return values &&
      readLoad(Object.fromEntries(parts.map((part, i) => [part, values[i]])), lags);
  };
  const allowed = all.filter((part) => refusals.allows(textOf([part])));
  const together = allowed.length === 0 ? {} : await measure(allowed);
  if (together !== undefined) return together;
  // The combined query was refused, and the error may not name the part at fault. Query each part alone, so that
  // `refusals` records which parts to omit from now on.
  let vitals: Vitals = {};
  for (const part of allowed) vitals = { ...vitals, ...await measure([part]) };
  return vitals;
}
