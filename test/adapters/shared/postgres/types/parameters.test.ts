/** What becomes of every kind of value in a column of every kind, by postgres.js and by a holdfast. */

import postgresjs from "postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { COLUMNS, DIFFERENCES, type Outcome, VALUES } from "./parameters.ts";
import { OWN_TYPES } from "./samples.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`parameters sent to PostgreSQL ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let sql: postgresjs.Sql;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(OWN_TYPES);
    sql = driver();
    db = createHoldfast({
      endpoints: [{ id: "main", connector: postgres(cluster.primary.url()) }],
      alerts: false,
    });
  });
  afterAll(async () => {
    await Promise.all([sql?.end(), db?.close()]);
    await cluster?.stop();
  });

  const driver = (): postgresjs.Sql => postgresjs(cluster.primary.url(), { max: 1 });

  /** By postgres.js, whose connection may answer nothing any more once a value could not be written. */
  async function bare(text: string, value: unknown): Promise<Outcome> {
    const outcome = await outcomeOf(sql.unsafe(text, [value as never], { prepare: true }));
    if (outcome !== "refused") return { ...outcome };
    await sql.end({ timeout: 0 });
    sql = driver();
    return outcome;
  }

  async function outcomeOf(rows: Promise<readonly unknown[]>): Promise<Outcome> {
    return await rows.then(([row]) => row as Outcome, () => "refused");
  }

  test.each(COLUMNS)(
    "are stored in a %s column as by postgres.js, apart from the listed differences",
    async (column) => {
      const table = `"in ${column}"`;
      await cluster.primary.query(`create table ${table} (x ${column})`);
      const text = `insert into ${table} values ($1) returning x::text as stored`;
      for (const [name, value] of Object.entries(VALUES)) {
        const expected = await bare(text, value);
        const first = await outcomeOf(db.query(text, [value]).then(({ rows }) => rows));
        const again = [
          await outcomeOf(db.query(text, [value]).then(({ rows }) => rows)),
          await outcomeOf(db.transaction((tx) => tx.query(text, [value])).then(({ rows }) => rows)),
        ];
        expect([name, ...again]).toEqual([name, first, first]);
        if (DIFFERENCES.some(({ holds }) => holds(value, column))) continue;
        expect([name, first]).toEqual([name, expected]);
      }
    },
  );
});
