/** Runs a program with `postgres(url)` in every request, or with a tag at module level. */

import { env } from "cloudflare:workers";
import real from "postgres";
import postgres, { type Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { oneQuery, type PostgresOrder, postgresProgram } from "./runtime-programs.ts";

const AT_MODULE_LEVEL: Readonly<Record<string, Sql>> = {
  "/module": postgres(String(env["URL"])),
  "/module-max-1": postgres(String(env["URL"]), { max: 1 }),
};

/** Ends the tag while a statement waits for a lock. Resolves to the code of that statement's error. */
async function endAtOnce(sql: Sql): Promise<unknown> {
  const waiting = oneQuery(sql).catch(({ code }) => code);
  while ((await sql`select from pg_locks where not granted`).count === 0);
  await sql.end({ timeout: 0 });
  return await waiting;
}

export default {
  async fetch(
    request: Request,
    { HYPERDRIVE }: { readonly HYPERDRIVE: { readonly connectionString: string } },
    ctx: ExecutionContext,
  ): Promise<Response> {
    const { url, options, ends, isReal, isOneQuery }: PostgresOrder = await request.json();
    const { pathname } = new URL(request.url);
    const open = isReal ? real as unknown as typeof postgres : postgres;
    const sql = AT_MODULE_LEVEL[pathname] ??
      open(pathname === "/hyperdrive" ? HYPERDRIVE.connectionString : url, options);
    if (pathname === "/end-at-once") return Response.json(await endAtOnce(sql));
    const answer = await (isOneQuery ? oneQuery : postgresProgram)(sql).catch(String);
    if (ends) ctx.waitUntil(sql.end());
    return Response.json(answer);
  },
};
