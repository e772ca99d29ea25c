/** Logs in at the URL that is its argument, and prints as whom, or why not. */

import process from "node:process";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";

try {
  const connection = await postgres(process.argv[2] ?? "").connect({ timeoutMs: 10_000 });
  const { rows } = await connection.run("select current_user as name", [], { prepare: false });
  await connection.close();
  console.log(rows[0]?.["name"]);
} catch (error) {
  console.log(String(error));
}
