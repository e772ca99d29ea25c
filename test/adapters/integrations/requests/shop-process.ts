/** Runs the shop in this process, on Node, Deno or Bun, and prints what its visitors saw. */

import process from "node:process";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { serve } from "./serve.ts";
import { shop, visit } from "./shop.ts";

const [first = "0", ...urls] = process.argv.slice(2);
const db = connect(urls, { readPreference: "secondary" });
const { send, stop } = serve(shop(db));
const ids = Array.from({ length: 10 }, (_, n) => Number(first) + n);
process.stdout.write(JSON.stringify(await Promise.all(ids.map((id) => visit(send, id)))));
await stop();
await db.close();
