/**
 * A new instance makes one write through each entry, without options, and prints a line of JSON for each event. Node, Deno and
 * Bun run it. Arguments: the role, the host, PostgreSQL's port, and the port of Neon's stand-in.
 */

import process from "node:process";
import { connect as connectNeon } from "../../../adapters/connectors/neon/mod.ts";
import { connect as connectPostgres } from "../../../adapters/connectors/postgres/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import { neon, neonConfig } from "../../../adapters/integrations/compat/neon/mod.ts";
import * as serverless from "../../../adapters/integrations/compat/neon-serverless/mod.ts";
import postgres from "../../../adapters/integrations/compat/postgres/mod.ts";
import pg from "../../../adapters/integrations/pg/mod.ts";

const [user = "", host = "", port = "", neonPort = ""] = process.argv.slice(2);
const url = `postgres://${user}:pw@${host}:${port}/postgres?sslmode=disable`;
const neonUrl = `postgres://${user}:pw@db.example/postgres`;
const insert = (entry: string): string => `insert into writes values ('${entry}')`;

// The stand-in has no TLS, which the entries demand of a public host.
const sqlUrl = `https://${host}:${neonPort}/sql`;
const webSocketUrl = `wss://${host}:${neonPort}/v2`;
const plainFetch = (to: string, init: RequestInit) => fetch(to.replace("https:", "http:"), init);
class PlainWebSocket extends WebSocket {
  constructor(to: string) {
    super(to.replace("wss:", "ws:"));
  }
}
const target = { url: neonUrl, sqlUrl, webSocketUrl, fetch: plainFetch, webSocket: PlainWebSocket };
for (const config of new Set([neonConfig, serverless.neonConfig])) {
  Object.assign(config, {
    fetchEndpoint: sqlUrl,
    fetchFunction: plainFetch,
    webSocketConstructor: PlainWebSocket,
    wsProxy: () => `${host}:${neonPort}/v2`,
  });
}

const ENTRIES: Record<string, (text: string) => PromiseLike<unknown>> = {
  "postgres": (text) => connectPostgres(url).query(text),
  "listen": async (text) => {
    const db = connectPostgres(url);
    await db.listen("news", () => {});
    await db.query(text);
  },
  "postgres-js": (text) => connectPostgres(postgresJs(url)).query(text),
  "compat/postgres": (text) => postgres(url).unsafe(text),
  "pg Pool": (text) => new pg.Pool({ connectionString: url }).query(text),
  "pg Client": async (text) => {
    const client = new pg.Client(url);
    await client.connect();
    await client.query(text);
  },
  "neon": (text) => connectNeon(target).query(text),
  "neon transaction": (text) => connectNeon(target).transaction((tx) => tx.query(text)),
  "compat/neon": (text) => neon(neonUrl).query(text),
  "compat/neon-serverless": (text) =>
    new serverless.Pool({ connectionString: neonUrl }).query(text),
};

const print = (event: object): void => console.log(JSON.stringify(event));
console.warn = (warning: string) => print({ warning });
print({ entries: Object.keys(ENTRIES) });
await Promise.all(
  Object.entries(ENTRIES).map(async ([entry, write]) => {
    try {
      await write(insert(entry));
      print({ entry });
    } catch (error) {
      print({ entry, error: (error as Error).message });
    }
  }),
);
process.exit();
