import { expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";

test("each connection sends the password that its function gave, not an earlier one", async () => {
  const sent: string[] = [];
  const connector = neon({
    url: "postgres://app@db.invalid/shop",
    sqlUrl: "https://db.invalid/sql",
    password: () => `secret${sent.length}`,
    fetch: (_, { headers }) => {
      sent.push(new URL(new Headers(headers).get("Neon-Connection-String") ?? "").password);
      return Promise.resolve(Response.json({ fields: [], rows: [] }));
    },
  });
  for (let n = 0; n < 2; n++) {
    const connection = await connector.connect({ timeoutMs: 60_000 });
    await connection.run("select", [], { prepare: true });
    await connection.close();
  }
  expect(sent).toEqual(["secret0", "secret1"]);
});
