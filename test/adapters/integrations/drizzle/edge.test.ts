/** Drizzle and Kysely over Neon, minified, in Vercel's edge runtime, which has no `Buffer`. */

import { expect, test } from "vitest";
import { ROOT } from "../../../../scripts/step.ts";
import { startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { bundleForEdge, startEdge } from "../../../support/edge-runtime.ts";
import { startDouble } from "../../connectors/neon/double.ts";

const PROGRAM = `
import { jsonb, pgTable, timestamp } from "drizzle-orm/pg-core";
import { drizzle } from "holdfast/drizzle";
import { HoldfastDialect } from "holdfast/kysely";
import { connect } from "holdfast/neon";
import { Kysely } from "kysely";

const db = connect(JSON.parse(process.env.NEON));
const orm = drizzle(db), kysely = new Kysely({ dialect: new HoldfastDialect(db) });
const notes = pgTable("notes", { doc: jsonb(), at: timestamp({ withTimezone: true }) });
globalThis.route = async () => {
  const note = { doc: { a: [1] }, at: new Date(0) };
  await orm.transaction((tx) => tx.insert(notes).values(note));
  await kysely.transaction().execute((tx) => tx.insertInto("notes").values(note).execute());
  const read = await kysely.selectFrom("notes").selectAll().execute();
  const [deleted] = await orm.batch([orm.delete(notes).returning()]);
  return JSON.stringify([...read, ...deleted]);
};`;

test.skipIf(whyNoCluster())(
  "both releases of Drizzle, and Kysely, write and read in an edge route",
  async () => {
    await using cluster = await startCluster({
      replicas: 0,
      auth: "scram-sha-256",
      password: "pw",
    });
    await cluster.primary.migrate("create table notes (doc jsonb, at timestamptz)");
    await using double = await startDouble(cluster.primary.port);
    const env = { NEON: JSON.stringify(double.options()) };
    for (const release of ["drizzle-orm", "drizzle-orm-1"]) {
      const code = await bundleForEdge(PROGRAM, ROOT, { alias: { "drizzle-orm": release } });
      expect(code.includes('"node:fs')).toBe(false);
      const isolate = startEdge(code, { env, hosts: { "127.0.0.1": double.port } });
      expect(JSON.parse(await isolate.evaluate("route()"))).toEqual(
        Array(4).fill({ doc: { a: [1] }, at: "1970-01-01T00:00:00.000Z" }),
      );
    }
  },
);
