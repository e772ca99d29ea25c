/**
 * The cases of `holdfast/compat`. Its caches keep some idle clients with their configurations, so those are not watched.
 * Tags, statements, parameters and results are.
 */

import { neon, neonConfig } from "../../../adapters/integrations/compat/neon/mod.ts";
import postgres, { type Sql } from "../../../adapters/integrations/compat/postgres/mod.ts";
import type { Case, Urls, Watch } from "./lifetimes.ts";

/** Resolves to the error, which is watched too. */
function errorOf(work: PromiseLike<unknown>, watch: Watch): PromiseLike<object> {
  return work.then(() => Promise.reject(new Error("The call has succeeded")), watch);
}

async function query(sql: Sql, watch: Watch): Promise<void> {
  const rows = watch(await watch(sql`select ${watch({ a: 1 })}::jsonb as doc`));
  watch(rows[0]?.["doc"]);
}

/** Each is played on a tag that is ended, on one that is not, and on one over the application's client. */
const USES: Record<string, (sql: Sql, watch: Watch) => PromiseLike<unknown>> = {
  "statement": query,
  "failed statement": (sql, watch) => errorOf(sql`select 1 / 0, ${watch({})}::jsonb`, watch),
  "transaction": (sql, watch) =>
    sql.begin(watch((tx) => watch(tx).savepoint((inner) => query(watch(inner), watch)))),
  "reserved connection": async (sql, watch) => {
    const reserved = watch(await sql.reserve());
    await query(reserved, watch);
    reserved.release();
  },
  "listener": async (sql, watch) => {
    await watch(await sql.listen("news", watch(() => sql), watch(() => sql))).unlisten();
  },
  "cursor left early": async (sql, watch) => {
    const statement = sql`select n, ${watch({})}::jsonb from generate_series(1, 5000) n`;
    for await (const rows of watch(watch(statement).cursor(10))) return watch(rows);
    throw new Error("The cursor has no rows");
  },
};

function neonOf({ neon: { url, sqlUrl } }: Urls, watch: Watch, options?: object) {
  neonConfig.fetchEndpoint = sqlUrl;
  return watch(neon(url, options));
}

export const COMPAT: Record<string, Case> = {
  "postgres(), unused": ({ urls }, watch) => Promise.resolve(void watch(postgres(urls.primary))),
  "postgres(), failed": async ({ urls }, watch) => {
    await errorOf(query(watch(postgres(urls.refusing)), watch), watch);
  },
  "postgres(), ended by its timeout": async ({ urls }, watch) => {
    const sql = watch(postgres(urls.primary));
    await query(sql, watch);
    const call = errorOf(watch(sql`select pg_sleep(60), ${watch({})}::jsonb`), watch);
    await Promise.all([call, sql.end({ timeout: 0 })]);
  },
  "postgres(), ended with a listener": async ({ urls }, watch) => {
    const sql = watch(postgres(urls.primary));
    watch(await sql.listen("news", watch(() => sql)));
    await sql.end();
  },
  "postgres() with max: 1 and a setting, ended": async ({ urls }, watch) => {
    const sql = watch(postgres(urls.primary, { max: 1 }));
    await sql`set search_path = public`;
    await query(sql, watch);
    await sql.end();
  },
  "neon(), dropped": async ({ urls }, watch) => {
    const sql = neonOf(urls, watch, { authToken: watch(() => "ann") });
    watch(await watch(sql`select ${watch({})}::jsonb`));
    watch(await sql.transaction(watch([watch(sql.query("select $1::jsonb", [watch({})]))])));
  },
  "neon(), failed": async ({ urls }, watch) => {
    await errorOf(watch(neonOf(urls, watch)`select 1 / 0, ${watch({})}::jsonb`), watch);
  },
  "neon(), aborted": async ({ urls }, watch) => {
    const controller = new AbortController();
    const sql = neonOf(urls, watch, { fetchOptions: { signal: watch(controller.signal) } });
    // The call has to be freed whether or not it was sent by then.
    setTimeout(() => controller.abort(), 20);
    await errorOf(watch(sql`select pg_sleep(60), ${watch({})}::jsonb`), watch);
  },
  "neon() over a client, dropped": async ({ db }, watch) => {
    watch(await watch(watch(neon(db))`select ${watch({})}::jsonb`));
  },
};

for (const [name, use] of Object.entries(USES)) {
  COMPAT[`${name} of postgres(), ended`] = async ({ urls }, watch) => {
    const sql = watch(postgres(urls.primary));
    await use(sql, watch);
    await sql.end();
  };
  COMPAT[`${name} of postgres(), never ended`] = async ({ urls }, watch) => {
    // With a configuration of its own, no later case replaces what its idle client refers to.
    const connection = { application_name: name };
    await use(watch(postgres(urls.primary, { connection })), watch);
  };
  COMPAT[`${name} of postgres() over a client`] = async ({ db }, watch) => {
    await use(watch(postgres(db)), watch);
  };
}
