/** Logs in with each URL, and prints the outcomes. */

import process from "node:process";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import type { Failure } from "../../../../../src/model/failure.ts";

const outcomes: Record<string, string> = {};
let warnings = 0;
console.warn = () => warnings++;
for (const [name, url] of JSON.parse(process.argv[2] ?? "") as [string, string][]) {
  warnings = 0;
  try {
    const connector = name === "postgresJs" ? postgresJs(url) : postgres(url);
    await (await connector.connect({ timeoutMs: 30_000 })).close();
    outcomes[name] = warnings === 0 ? "accepted" : "warned";
  } catch (error) {
    const { code = "" } = error as Failure;
    outcomes[name] = /CERT|UNABLE_TO|INVALID_PURPOSE/.test(code) ? "refused" : code;
  }
}
console.log(JSON.stringify(outcomes));
