/** The option `transform`, and postgres.js's helpers as parameters. */

import postgresjs from "postgres";
import postgresjs4 from "postgres-4";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.each([
  ["snake", "transform"],
  [{ columns: String }, "transform.columns"],
  [{ column: "camel" }, "transform.column"],
  [{ value: { to: String } }, "transform.value.to"],
  [{ row: { from: 1 } }, "transform.row"],
])("a transform that would have no effect is refused: %j", (transform, path) => {
  expect(postgres({ host: "localhost", transform: transform as never }).problems).toMatchObject([{
    path,
  }]);
});

describe.skipIf(missing)(`on a real server ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => void (cluster = await startCluster({ replicas: 0 })));
  afterAll(() => cluster?.stop());

  async function rowsOf(
    options: PostgresOptions,
    text: string,
    ...params: unknown[]
  ): Promise<unknown[]> {
    const connector = postgres({ url: cluster.primary.url(), ...options });
    await using db = createHoldfast({ endpoints: [{ id: "a", connector }], pool: { max: 1 } });
    const run = async () => (await db.query(text, params)).rows;
    return [...await run(), ...await run(), ...await run()];
  }

  test.each(["camel", "pascal", "kebab"] as const)(
    "the transform %s returns the same rows as in postgres.js",
    async (name) => {
      const text = `select 1 as my_id, 2 as _a__b_2, '{"a_b": [{"c_d": null}]}'::jsonb as my_doc`;
      const sql = postgresjs(cluster.primary.url(), { transform: postgresjs[name] });
      const [row] = await sql.unsafe(text);
      await sql.end();
      expect(await rowsOf({ transform: name }, text)).toEqual([row, row, row]);
    },
  );

  test("postgres() accepts a string or a URL object, followed by options", async () => {
    const url = new URL(cluster.primary.url());
    for (
      const connector of [
        postgres(url, { transform: "camel" }),
        postgres(url.href, { transform: "camel" }),
      ]
    ) {
      await using db = createHoldfast({ endpoints: [{ id: "a", connector }] });
      expect((await db.query("select inet_server_port() as the_port")).rows).toEqual([{
        thePort: cluster.primary.port,
      }]);
    }
    expect([url].map(postgres)).toMatchObject([{ followAt: url.host, problems: [] }]);
  });

  test("a fragment, a promise or an unencodable parameter is rejected with its position", async () => {
    const sql = postgresjs();
    for (const value of [sql`now()`, sql("name"), [Promise.resolve(1)]]) {
      await expect(rowsOf({}, "select $1::text", value)).rejects.toThrow(
        "Parameter 1 contains a promise",
      );
    }
    await expect(rowsOf({}, "select $1::int, $2::jsonb", 1, { a: new Set([1]) })).rejects.toThrow(
      "Parameter 2 cannot be written",
    );
  });

  test("json() and typed() of postgres.js 4 set the parameter type", async () => {
    const sql = postgresjs4();
    const row = { j: [1], t: 7 };
    expect(await rowsOf({}, "select $1 as j, $2 as t", sql.json([1]), sql.typed("7", 23))).toEqual([
      row,
      row,
      row,
    ]);
  });

  test("json(), array() and typed() of an unconnected postgres.js set the parameter type", async () => {
    const sql = postgresjs();
    const params = [sql.json([1]), sql.array([true]), sql.typed("7", 23)];
    const row = { j: [1], a: [true], t: 7 };
    expect(await rowsOf({}, "select $1 as j, $2 as a, $3 as t", ...params)).toEqual([
      row,
      row,
      row,
    ]);
  });

  test("an application object with the keys value and type is sent as JSON", async () => {
    class Price {
      value = 1;
      type = 23;
    }
    const row = { a: { value: 1, type: 23 }, b: { value: 1, type: 3802 } };
    expect(await rowsOf({}, "select $1::jsonb as a, $2::jsonb as b", new Price(), row.b)).toEqual([
      row,
      row,
      row,
    ]);
  });
});
