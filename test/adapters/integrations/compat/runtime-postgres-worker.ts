/** Runs a program with `postgres(url)` in every request, or with a tag at module level. */

import { env } from "cloudflare:workers";
import real from "postgres";
import postgres, { type Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { RequestScope } from "../../../../src/client/request-scope.ts";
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

/** Ends one tag of a request while others are in use, and begins a new one afterwards. Resolves to their tenants. */
async function tenantsAroundEnd(open: () => Sql): Promise<unknown[]> {
  const setTenant = (sql: Sql, name: string) =>
    sql`select set_config('app.tenant', ${name}, false)`;
  const tenantOf = async (sql: Sql) =>
    (await sql`select current_setting('app.tenant', true) as name`)[0]?.["name"];
  const [idle, ann, bob, cy, later] = [open(), open(), open(), open(), open()];
  await tenantOf(idle);
  await Promise.all([idle.end(), setTenant(ann, "ann"), setTenant(bob, "bob")]);
  await Promise.all([bob.end(), setTenant(cy, "cy")]);
  const tenants = [await tenantOf(later), await tenantOf(ann), await tenantOf(cy)];
  await Promise.all([later.end(), ann.end(), cy.end()]);
  return tenants;
}

/** Counts how many other requests a new tag's call asks whether they are the running one. */
async function countAsked(sql: Sql): Promise<number> {
  const { prototype } = RequestScope;
  const original = Object.getOwnPropertyDescriptor(prototype, "isCurrent") as PropertyDescriptor;
  const others = new Set();
  Object.defineProperty(prototype, "isCurrent", {
    get(this: RequestScope): unknown {
      if (!this.isHere()) others.add(this);
      return original.get?.call(this);
    },
  });
  await sql`select 1`;
  Object.defineProperty(prototype, "isCurrent", original);
  await sql.end();
  return others.size;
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
    if (pathname === "/count-asked") return Response.json(await countAsked(sql));
    if (pathname === "/tenants") {
      return Response.json(await tenantsAroundEnd(() => open(url, options)));
    }
    const answer = await (isOneQuery ? oneQuery : postgresProgram)(sql).catch(String);
    if (ends) ctx.waitUntil(sql.end());
    return Response.json(answer);
  },
};
