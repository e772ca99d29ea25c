/** Serves the tenants in this process, on Node, Deno or Bun, and prints what they saw. */

import process from "node:process";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { serve } from "../../adapters/integrations/requests/serve.ts";
import { tenantApp, visitAll } from "./tenant-app.ts";

const db = connect(process.argv[2] ?? "", { requireTenant: [] });
const { send, stop } = serve(tenantApp(db));
process.stdout.write(JSON.stringify(await visitAll(send)));
await stop();
await db.close();
