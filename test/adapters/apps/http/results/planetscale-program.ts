/** Run by planetscale-memory.test.ts with a small heap: prints the status and the megabytes of each response. */

import { planetscale } from "../../../../../adapters/connectors/planetscale/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../../../../adapters/apps/http/mod.ts";
import { createHoldfast } from "../../../../../mod.ts";
import process from "node:process";

const [url = "", ...bodies] = process.argv.slice(2);
const db = createHoldfast({ endpoints: [{ id: "a", connector: planetscale(url) }] });
const token = newToken();
const app = holdfastApp(db, {
  tokens: [{ name: "app", hash: await hashToken(token), scopes: ["read", "write"] }],
});
const headers = { authorization: `Bearer ${token}` };
for (const body of bodies) {
  const response = await app.request("/query", { method: "POST", headers, body });
  console.log(`${response.status} ${Math.round((await response.arrayBuffer()).byteLength / 1e6)}`);
}
await db.close();
