/** `POST /transaction` whose results are too large together, over a real PostgreSQL. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { holdfastApp } from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { createTokens, type Tokens } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const READ = { statement: "select i from generate_series(1, 60) i" };

describe.skipIf(missing)(`the row limit of POST /transaction ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  let tokens: Tokens;
  let post: (body: object) => Promise<{ status: number; body: unknown }>;
  /** How many of the `nextval` statements have run. */
  const ran = async (): Promise<unknown> =>
    (await cluster.primary.query("select last_value::int as n from ran"))[0]?.["n"];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table t (id int); create sequence ran");
    db = createHoldfast({
      endpoints: [{ id: "a", connector: postgres({ url: cluster.primary.url() }) }],
    });
    const made = await createTokens();
    tokens = made.tokens;
    const app = holdfastApp(db, { tokens: made.entries, limits: { maxRows: 100 } });
    post = async (body) => {
      const headers = { authorization: `Bearer ${tokens.write}` };
      const init = { method: "POST", headers, body: JSON.stringify(body) };
      const response = await app.request("/transaction", init);
      return { status: response.status, body: await response.json() };
    };
  });
  afterAll(async () => {
    await db?.close();
    await cluster?.stop();
  });

  test.each([{}, { readOnly: true }])(
    "exceeding the limit gets 413, skips the later statements and rolls back: %o",
    async (options) => {
      await cluster.primary.query("alter sequence ran restart");
      const count = { statement: "select nextval('ran')" };
      const write = { statement: "insert into t values (1)" };
      const statements = "readOnly" in options
        ? [READ, READ, READ]
        : [write, count, READ, count, READ, count];
      const { status, body } = await post({ statements, ...options });
      expect(status).toBe(413);
      expect(body).toMatchObject({ error: { code: "TOO_LARGE", executed: "no" } });
      expect(await cluster.primary.query("select * from t")).toEqual([]);
      // A rollback does not reset a sequence, so 2 shows that the third `nextval` never ran.
      if (!("readOnly" in options)) expect(await ran()).toBe(2);
    },
  );

  test("a transaction within the limit is committed", async () => {
    const statements = [{ statement: "insert into t values (2)" }, READ];
    expect(await post({ statements })).toMatchObject({ status: 200 });
    expect(await cluster.primary.query("select id from t")).toEqual([{ id: 2 }]);
  });
});
