/** A program that prints how many tokens the lexer makes for bulk inserts. Its arguments: a URL, and the number of rows. */

import { Session } from "node:inspector/promises";

const inspector = new Session();
inspector.connect();
await inspector.post("Profiler.enable");
await inspector.post("Profiler.startPreciseCoverage", { callCount: true });
const { Kysely } = await import("kysely");
const { createHoldfast, sql } = await import("../../../mod.ts");
const { connect } = await import("../../../adapters/connectors/postgres/mod.ts");
const { remote } = await import("../../../adapters/connectors/remote/mod.ts");
const { HoldfastDialect } = await import("../../../adapters/integrations/kysely/mod.ts");
const { hashToken, holdfastApp, newToken } = await import("../../../adapters/apps/http/mod.ts");

const [url = "", count] = process.argv.slice(2);
const rows = Array.from(
  { length: Number(count) },
  (_, id) => ({ id, name: `name ${id}`, active: id % 2 === 0, at: new Date(id * 1_000 + 1) }),
);
const { text, params } = sql.toSQL(sql`insert into bulk ${sql.insert(rows)}`);
const db = connect(url), token = newToken();
await db.tokens.prepare();
const app = holdfastApp(connect(url), {
  tokens: [{ name: "writer", hash: await hashToken(token), scopes: ["write", "stats"] }],
  limits: { maxParams: 65_000, maxBodyBytes: 10_000_000 },
});
const fetch = async (to: string, init: RequestInit) => await app.request(to, init);
const connector = remote({ url: "https://api.example", token, fetch });
const far = createHoldfast({ endpoints: [{ id: "api", connector }] });
const kysely = new Kysely<{ bulk: typeof rows[number] }>({ dialect: new HoldfastDialect(db) });

const INSERTS = {
  "a text": () => db.query(text, params),
  "sql.insert": () => db.sql`insert into bulk ${sql.insert(rows)}`,
  "in a transaction": () => db.transaction((tx) => tx.query(text, params)),
  "with a key": () => db.query(text, params, { idempotencyKey: crypto.randomUUID() }),
  Kysely: () => kysely.insertInto("bulk").values(rows).execute(),
  "the HTTP API": () => far.query(text, params),
};

async function tokensSinceLast(): Promise<number> {
  const { result } = await inspector.post("Profiler.takePreciseCoverage");
  const read = result.flatMap(({ functions }) => functions)
    .find(({ functionName }) => functionName === "readPostgres");
  return read?.ranges[0]?.count ?? 0;
}

const tokens: Record<string, number> = {};
for (const [name, insert] of Object.entries(INSERTS)) {
  await tokensSinceLast();
  for (let run = 0; run < 3; run++) await insert();
  tokens[name] = await tokensSinceLast();
}
process.stdout.write(JSON.stringify(tokens), () => process.exit());
