/**
 * How the database does, by its own account, in one round trip.
 *
 * @module
 */

import type { Vitals } from "../../../src/ports.ts";
import { type Ask, jsonArray } from "./ask.ts";
import { withStandbyTest } from "./inspect-role.ts";
import type { Refusals } from "./refusals.ts";
import { LAG, type Lags } from "./replication-lag.ts";

/**
 * `[used, most]`. Of the ways to count, the cheapest: 0.3 µs per session measured with 600 of them, where
 * `pg_stat_activity` takes 9 and `pg_stat_database` 1 (with three databases; it passes over the sessions
 * once for each). It needs no rights, and counts what works in some database: the workers of parallel queries and of autovacuum
 * too, which only `pg_stat_activity` could tell apart, and that not to everyone.
 *
 * An application is refused (53300) when the slots kept for superusers are left: they are no part of
 * what there is.
 */
const CONNECTIONS = `select json_build_array(
    count(*),
    current_setting('max_connections')::int
      - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0)
  )::text
  from pg_stat_get_backend_idset() as backend where pg_stat_get_backend_dbid(backend) <> 0`;

/** `[bytes]`, as text: JSON's numbers end at 2^53. Received counts: a promotion replays it first. */
const POSITION = `select json_build_array((case
    when pg_is_in_recovery() then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
    else pg_current_wal_lsn()
  end - '0/0'::pg_lsn)::text)::text`;

interface Part {
  readonly text: string;
  readonly read: (values: readonly unknown[]) => Vitals;
}

/** Rejects with a `Failure`, but never because something is not told. */
export async function measureLoad(ask: Ask, refusals: Refusals, lags: Lags): Promise<Vitals> {
  await refusals.refresh(ask);
  const all: readonly Part[] = [
    { text: CONNECTIONS, read: readConnections },
    { text: LAG, read: (values) => optional("lagMs", lags.read(values)) },
    { text: POSITION, read: readPosition },
  ];
  const textOf = (parts: readonly Part[]): string => {
    const columns = parts.map(({ text }, i) => `(${text}) as part${i}`);
    // What calls `random()` no cache on the way answers (Hyperdrive keeps reads for a minute).
    return withStandbyTest(`select ${columns.join(", ")}, random() as uncached`, refusals);
  };
  const take = async (parts: readonly Part[]): Promise<Vitals | undefined> => {
    const values = await refusals.row(ask, textOf(parts));
    return values &&
      Object.assign({}, ...parts.map(({ read }, i) => read(jsonArray(values[i])))) as Vitals;
  };
  const allowed = all.filter((part) => refusals.allows(textOf([part])));
  const together = allowed.length === 0 ? {} : await take(allowed);
  if (together !== undefined) return together;
  // A refusal may not say of which part: each is asked for alone, and left out from then on.
  let vitals: Vitals = {};
  for (const part of allowed) vitals = { ...vitals, ...await take([part]) };
  return vitals;
}

function readConnections([used, most]: readonly unknown[]): Vitals {
  if (typeof used !== "number" || typeof most !== "number") return {};
  return { connectionsUsed: used, connectionsMax: most };
}

function readPosition([bytes]: readonly unknown[]): Vitals {
  return optional("position", typeof bytes === "string" ? BigInt(bytes) : undefined);
}

function optional<K extends keyof Vitals>(name: K, value: Vitals[K] | undefined): Vitals {
  return value === undefined ? {} : { [name]: value };
}
