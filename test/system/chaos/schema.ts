/**
 * The tables of the load. None forbids a second row of the same id: a double is to be found, not refused.
 */

import { tokenTableSql } from "../../../mod.ts";
import { type FinalState, type Trace } from "./final-state.ts";
import type { Doer } from "./history.ts";
import type { Ring } from "./ring.ts";
import { until } from "../../support/cluster/mod.ts";

export const ACCOUNTS = 12;
export const COUNTERS = 6;
export const OPENING_BALANCE = 1_000;

/** The server's own word on who it is and in which epoch, to be returned by what it writes. */
const DOER_COLUMNS = `node text not null default current_setting('cluster_name'),
  timeline int not null default
    ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int`;

export const SCHEMA: string = `
create table append (id text not null, ${DOER_COLUMNS});
create table transfer (id text not null, source int not null, target int not null,
  amount int not null, ${DOER_COLUMNS});
create table counter (key text primary key, n int not null);
create table account (id int primary key, balance int not null);
create table note (session text primary key, v int not null);
insert into counter select 'k' || i, 0 from generate_series(1, ${COUNTERS}) i;
insert into account select i, ${OPENING_BALANCE} from generate_series(1, ${ACCOUNTS}) i;
${tokenTableSql("postgres")}`;

const TABLES = ["append", "transfer", "counter", "account", "note"] as const;

/** The same on every node that has the same rows, whatever their order. */
const DIGEST = TABLES.map((table) =>
  `select '${table}' as name, count(*)::text || ' ' ||
     coalesce(md5(string_agg(t::text, ',' order by t::text)), '') as digest from ${table} t`
).join(" union all ");

/** Reads everything from the primary, and a digest from everybody. */
export async function readFinal(ring: Ring): Promise<FinalState> {
  const primary = await ring.primary();
  if (primary === undefined) throw new Error("There is no primary in the end");
  const { node } = primary.post;
  await ring.cluster.waitCaughtUp(node);
  const digests: Record<string, string> = {};
  for (const { node: each } of ring.posts) {
    const rows = await until(() => each.query<{ name: string; digest: string }>(DIGEST), {
      what: `${each.name}'s rows`,
    });
    digests[each.name] = rows.map(({ name, digest }) => `${name} ${digest}`).join("; ");
  }
  const counters = await node.query<{ key: string; n: number }>("select * from counter");
  const accounts = await node.query<{ id: number; balance: number }>("select * from account");
  const notes = await node.query<{ session: string; v: number }>("select * from note");
  return {
    primary: { node: node.name, timeline: primary.timeline } satisfies Doer,
    appends: await node.query<Trace & Record<string, unknown>>("select * from append"),
    transfers: await node.query<FinalState["transfers"][number] & Record<string, unknown>>(
      "select * from transfer",
    ),
    counters: Object.fromEntries(counters.map(({ key, n }) => [key, n])),
    balances: Object.fromEntries(accounts.map(({ id, balance }) => [id, balance])),
    openingBalance: OPENING_BALANCE,
    notes: Object.fromEntries(notes.map(({ session, v }) => [session, v])),
    digests,
  };
}
