/** Every value that PostgreSQL can send, as postgres.js reads it and as a holdfast does, by each way through it. */

import postgresjs from "postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type Row } from "../../../../../mod.ts";
import { replaceExactNumbers } from "../../../../../src/model/values/exact-number.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { complaintsAbout, EVERY_TYPE, expressionsOf, type TypeRow } from "./catalog.ts";
import { OWN_TYPES, SAMPLES } from "./samples.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** postgres.js makes an invalid date of infinity and of a year BC. In JavaScript, 1 BC is the year 0. */
const WITH_ERAS = {
  to: 1184,
  from: [1082, 1114, 1184],
  serialize: String,
  parse: (text: string) =>
    text.endsWith("infinity")
      ? Number(text.replace("i", "I"))
      : new Date(text.replace(/^(\d+)(\S+) ?(\S*?)(\+00)? BC$/, (_, year, day, time, zone) => {
        const start = `-${String(year - 1).padStart(6, "0")}${day}`;
        return time === "" ? start : `${start}T${time}${zone === undefined ? "" : "Z"}`;
      })),
};

describe.skipIf(missing)(`values returned by PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let sql: postgresjs.Sql;
  let db: Holdfast;
  let types: readonly TypeRow[];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(OWN_TYPES);
    types = await cluster.primary.query<TypeRow>(EVERY_TYPE);
    sql = postgresjs(cluster.primary.url(), { max: 1, types: { date: WITH_ERAS } });
    db = createHoldfast({
      endpoints: [{ id: "main", connector: postgres(cluster.primary.url()) }],
      alerts: false,
    });
  });
  afterAll(async () => {
    await Promise.all([sql?.end(), db?.close()]);
    await cluster?.stop();
  });

  function typeOf(name: string): TypeRow {
    const found = types.find((type) => type.name === name);
    if (found === undefined) throw new Error(`The server has no type ${name}`);
    return found;
  }

  /** By a new statement, a known one, in a transaction, in a batch, in a script. */
  async function byEachWay(text: string): Promise<readonly (Row | undefined)[]> {
    return [
      (await db.query(text)).rows[0],
      (await db.query(text)).rows[0],
      await db.transaction(async (tx) => (await tx.query(text)).rows[0]),
      (await db.batch([text]))[0]?.rows[0],
    ];
  }

  test("the samples cover every type of the server", () => {
    expect(types.length).toBeGreaterThan(90);
    expect(complaintsAbout(types)).toEqual([]);
  });

  // postgres.js takes every delimiter but a box's for a comma.
  const known = Object.keys(SAMPLES).filter((name) => name !== "colon");

  test.each(known)("%s: values match those of postgres.js", async (name) => {
    const { scalars, arrays, withNull } = expressionsOf(typeOf(name));
    const columns = [...scalars, ...arrays, ...withNull.map(([, without]) => without)];
    const text = `select ${columns.map((column, i) => `${column} as c${i}`).join(", ")}`;
    const [expected] = await sql.unsafe(text);
    for (const row of await byEachWay(text)) {
      expect(replaceExactNumbers(row, Number), "postgres.js rounds").toStrictEqual(
        Object.fromEntries(Object.entries(expected ?? {})),
      );
    }
  });

  // postgres.js reads the word: "NULL", NaN, false, an invalid date, or it fails.
  test.each(known)("%s: NULL in an array is null", async (name) => {
    for (const [column, without] of expressionsOf(typeOf(name)).withNull) {
      const [{ list } = { list: [] }] = await sql.unsafe<{ list: unknown[] }[]>(
        `select ${without} as list`,
      );
      for (const row of await byEachWay(`select ${column} as list`)) {
        expect(row).toStrictEqual({ list: [...list, null] });
      }
    }
  });

  test("an array of a type with a custom delimiter is parsed", async () => {
    const text = "select array['(1,2)'::colon, null, '(3,4)'] as list";
    for (const row of await byEachWay(text)) {
      expect(row).toEqual({ list: ["(1,2)", null, "(3,4)"] });
    }
  });
});
