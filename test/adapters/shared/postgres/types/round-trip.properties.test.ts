/**
 * With default options, a value that is read and written back leaves the stored text unchanged, and finds its row by `=`:
 * for every type, connector, way to write, zone of the process and zone of the session.
 */

import * as fc from "fast-check";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connect } from "../../../../../adapters/connectors/postgres/mod.ts";
import { copyFrom } from "../../../../../adapters/integrations/copy/mod.ts";
import { type Holdfast, sql } from "../../../../../mod.ts";
import { render } from "../../../../../src/statement/tag/fragment.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { SEED } from "../../../../support/seed.ts";
import { seedCount } from "../../../../support/short.ts";
import {
  type ConnectorName,
  CONNECTORS,
  type EveryConnector,
  everyConnector,
} from "./every-connector.ts";
import { OWN_TYPES, SAMPLES } from "./samples.ts";

const ZONES = ["UTC", "Europe/Berlin", "America/New_York", "Asia/Kathmandu", "Australia/Lord_Howe"];
const TYPES = [...Object.keys(SAMPLES), "day", "wall_time", "document"];

interface Stored {
  readonly type: string;
  /** As PostgreSQL reads it; an expression behind `=`. */
  readonly text: string;
  readonly isArray: boolean;
}

interface Trip extends Stored {
  readonly connector: ConnectorName;
  /** What was read. */
  readonly value: unknown;
  readonly isSkippedHour: boolean;
}

const isJson = ({ type }: Stored) => /^(?:jsonb?|document)$/.test(type);

/** What does not come back. docs/reference/types.md lists the same, with what to write. */
const EXCEPTIONS: Record<string, (trip: Trip) => boolean> = {
  "microseconds in a Date": ({ type, text }) =>
    type.startsWith("timestamp") && /\.\d{4}/.test(text),
  "a timestamp in an hour that the session's clock skips": ({ isSkippedHour }) => isSkippedHour,
  "negative zero": ({ text }) => text === "-0",
  "the objects of holdfast/neon for a point and a circle": ({ type, connector }) =>
    connector === "neon" && /^(?:point|circle)$/.test(type),
  "an array of a domain over arrays, which postgres.js 4 takes for more dimensions": (trip) =>
    trip.connector === "postgres.js 4" && trip.isArray && /^(?:scores|moods)$/.test(trip.type),
  "JSON's null, which is read as NULL is": (trip) => isJson(trip) && trip.text === "null",
  "JSON that JavaScript cannot hold: a key twice, a fraction or exponent beyond a double": (trip) =>
    isJson(trip) && /"a":1,"a"|1e400/.test(trip.text),
  "a JSON string or boolean that is the whole document": (trip) =>
    isJson(trip) &&
    /^(?:string|boolean)$/.test(
      typeof (trip.isArray ? (trip.value as unknown[])[0] : trip.value),
    ) &&
    !(trip.text === '"text"' && trip.type !== "document" && trip.connector !== "neon"),
  "a JSON array in an array of documents, which is read as a further dimension is": (trip) =>
    isJson(trip) && trip.isArray && trip.text.startsWith("["),
};

const between = (from: string, to: string) =>
  fc.date({ min: new Date(from), max: new Date(to), noInvalidDate: true });
/** Mostly near a change of the clocks, or at midnight in UTC. */
const instants = fc.oneof(
  between("1970-01-02", "2100-01-01"),
  fc.tuple(
    fc.constantFrom(
      "2026-03-08",
      "2026-03-29",
      "2026-04-04",
      "2026-10-03",
      "2026-10-25",
      "2026-11-01",
    ),
    fc.integer({ min: -24, max: 96 }),
  ).map(([day, quarters]) => new Date(Date.parse(day) + quarters * 900_000)),
  between("1970-01-02", "2100-01-01").map((at) => new Date(at.toISOString().slice(0, 10))),
);
const documents = fc.oneof(
  fc.jsonValue({ maxDepth: 2, stringUnit: "grapheme-ascii" }).map((one) => JSON.stringify(one))
    .filter((text) => !text.includes("\\u0000") && !/\de[-+]?\d/.test(text)),
  fc.bigInt({ min: -(10n ** 25n), max: 10n ** 25n }).chain((id) =>
    fc.constantFrom(`${id}`, `[${id}]`, `{"id":${id},"seen":[]}`)
  ),
);
const of = (types: string[], texts: fc.Arbitrary<string>) =>
  fc.record({ type: fc.constantFrom(...types), text: texts, isArray: fc.boolean() });
const samples = Object.entries(SAMPLES).flatMap(([type, texts]) =>
  texts.flatMap((text) => [false, true].map((isArray): Stored => ({ type, text, isArray })))
);
const stored: fc.Arbitrary<Stored> = fc.oneof(
  fc.constantFrom(...samples),
  of(
    ["date", "day"],
    between("1000-01-01", "2100-01-01").map((at) => at.toISOString().slice(0, 10)),
  ),
  of(["timestamp", "wall_time", "timestamptz", "moment"], instants.map((at) => at.toISOString())),
  of(["jsonb", "document"], documents),
  of(["bytea"], fc.uint8Array().map((bytes) => `\\x${Buffer.from(bytes).toString("hex")}`)),
);

type Row = Record<string, unknown>;
const insert = (row: Row) => sql`insert into t ${sql.insert(row)}`;
const WAYS = {
  insert: (db, row) => db.query(insert(row)),
  update: async (db, { id, ...row }) => {
    await db.query(insert({ id }));
    await db.sql`update t set ${sql.update(row)} where id = ${id}`;
  },
  upsert: (db, { id, ...row }) => {
    const [[column, value] = []] = Object.entries(row);
    return db.query(
      `insert into t (id, "${column}") values ($1, $2) on conflict (id) do update set "${column}" = $2`,
      [id, value],
    );
  },
  batch: (db, row) => db.batch([insert(row)]),
  bulk: (db, row) => {
    const { text, params } = render(insert(row), "postgres", undefined, true);
    return db.query(text, params);
  },
  transaction: (db, row) => db.transaction((tx) => tx.query(insert(row))),
  copy: (db, row) => copyFrom(db, { table: "t", columns: Object.keys(row) }, [row]),
} satisfies Record<string, (db: Holdfast, row: Row) => PromiseLike<unknown>>;
type Way = keyof typeof WAYS;

function waysOf(connector: ConnectorName): Way[] {
  return (Object.keys(WAYS) as Way[]).filter((way) =>
    way === "copy" ? connector === "postgres" : way !== "transaction" || connector !== "remote"
  );
}

describe.skipIf(whyNoCluster())("a value that is read and written back stays the same", () => {
  let cluster: Cluster;
  let lastId = 0;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    const columns = TYPES.map((type) => `"${type}" "${type}", "${type}[]" "${type}"[]`);
    await cluster.primary.query(`${OWN_TYPES};
      create domain day as date; create domain wall_time as timestamp; create domain document as jsonb;
      create unlogged table t (id int primary key, ${columns.join()}); grant all on t to public`);
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await cluster?.stop();
  });

  describe.each(ZONES)("in a session in %s", (zone) => {
    let every: EveryConnector;
    let admin: pg.Client;
    beforeAll(async () => {
      every = await everyConnector(cluster, zone);
      admin = new pg.Client(cluster.primary.url());
      await admin.connect();
    });
    afterAll(() => Promise.all([every?.[Symbol.asyncDispose](), admin?.end()]));
    const ask = async (text: string, values: unknown[] = []): Promise<unknown> =>
      (await admin.query({ text, values, rowMode: "array" })).rows[0]?.[0];

    test.each(CONNECTORS)("over %s", async (connector) => {
      await using db = connect(every.connector(connector));
      const check = async (given: Stored, way: Way, processZone: string) => {
        vi.stubEnv("TZ", processZone);
        const { type, text, isArray } = given, column = isArray ? `${type}[]` : type;
        const [id, copy] = [++lastId, ++lastId], name = sql.identifier(column);
        const one = `${
          text.startsWith("=") ? text.slice(1) : admin.escapeLiteral(text)
        }::"${type}"`;
        await ask(
          `insert into t (id, "${column}") values (${id}, ${
            isArray ? `array[${one}, null::"${type}"]` : one
          })`,
        );
        const value = (await db.sql`select ${name} as value from t where id = ${id}`).rows[0]
          ?.["value"];
        const isSkippedHour = /^(?:timestamp|wall_time)$/.test(type) &&
          await ask(`select ${one}::timestamptz::timestamp <> ${one}`) === true;
        const trip = { ...given, connector, value, isSkippedHour };
        if (Object.values(EXCEPTIONS).some((applies) => applies(trip))) return;

        await WAYS[way](db, { id: copy, [column]: value });
        const textOf = (row: number) => ask(`select "${column}"::text from t where id = ${row}`);
        expect(await textOf(copy)).toBe(await textOf(id));

        // Some types have no equality, and for others an undeclared operand has another type.
        const hasEquality = await ask(`select "${column}" = $1 from t where id = ${id}`, [
          await textOf(id),
        ])
          .catch(() => false);
        if (hasEquality !== true) return;
        // Without the type, an array in a list is taken for a mistake.
        const isListed = !(isJson(given) && Array.isArray(value));
        for (const condition of [sql`= ${value}`, ...isListed ? [sql.in([value, value])] : []]) {
          const { rows } = await db.sql`select id from t where id = ${id} and ${name} ${condition}`;
          expect(rows).toEqual([{ id }]);
        }
      };
      // Each sample once for each connector, spread over the zones.
      const examples = samples.filter((_, i) => i % ZONES.length === ZONES.indexOf(zone))
        .map((one): [Stored, Way, string] => [one, "insert", "Asia/Tokyo"]);
      await fc.assert(
        fc.property(
          stored,
          fc.constantFrom(...waysOf(connector)),
          fc.constantFrom(...ZONES),
          check,
        ),
        { seed: SEED, numRuns: examples.length + seedCount(100), examples, endOnFailure: true },
      );
    });
  });
});
