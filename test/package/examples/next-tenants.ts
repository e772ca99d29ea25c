/** What the test adds to `examples/next`, so that one build also shows a tenant for each request. */

import { ORDINARY } from "../../support/cluster/mod.ts";

export const TENANT_SCHEMA: string = `create role member; grant member to ${ORDINARY};
create table doc as select unnest('{ann,bob,cleo}'::text[]) as tenant;
alter table doc enable row level security; grant select on doc to public;
create policy own on doc using (tenant = current_setting('app.tenant'))`;

export const TENANT_FILES: Readonly<Record<string, string>> = {
  "tenants.ts": `
import { connect } from "holdfast/postgres";
import { headers } from "next/headers";
export const db = connect(process.env.DATABASE_URLS?.split(" ")[0], { requireTenant: "app.tenant", deferUrlCheck: true });
export const tenant = {
  role: "member",
  settings: async () => ({ "app.tenant": (await headers()).get("tenant") ?? "" }),
};
export const seen = async () => "sees " + (await db.query("table doc")).rows.map((row) => row.tenant);
export const handler = (_request: Request) => new Response(new ReadableStream({
  async pull(controller) {
    controller.enqueue(new TextEncoder().encode(await seen()));
    controller.close();
  },
}, { highWaterMark: 0 }));`,
  "app/route/route.ts": `
import { sessionPerRequest } from "holdfast";
import { db, handler, tenant } from "../../tenants";
export const GET = sessionPerRequest(db, handler, tenant);`,
  "app/session/route.ts": `
import { db, handler, tenant } from "../../tenants";
export const GET = async (request: Request) =>
  db.withSession(() => handler(request), { ...tenant, settings: await tenant.settings() });`,
  "app/page/page.tsx": `
import { sessionPerRequest } from "holdfast";
import { db, seen, tenant } from "../../tenants";
export default sessionPerRequest(db, async () => <p>{await seen()}</p>, tenant);`,
};
