/** Prisma 7's adapters on a client with tenants. `npm run test:latest` tries the same with a generated client. */

import { PrismaNeon, PrismaNeonHttp } from "@prisma/adapter-neon";
import { PrismaPg } from "@prisma/adapter-pg";
import type { SqlDriverAdapter } from "@prisma/driver-adapter-utils";
import { drizzle as overNeon } from "drizzle-orm/neon-serverless";
import { drizzle as overHttp } from "drizzle-orm/neon-http";
import { drizzle as overPg } from "drizzle-orm/node-postgres";
import { pgTable, text } from "drizzle-orm/pg-core";
import pg from "pg";
import { beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import * as neon from "../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { Pool, prismaSessions } from "../../../adapters/integrations/pg/mod.ts";
import type { Holdfast, Session } from "../../../mod.ts";
import { missing, tenants } from "./tenants.ts";

const statement = (sql: string) => ({ sql, args: [], argTypes: [] });
const ADD = statement("insert into entry (note) values (gen_random_uuid()) returning tenant");
const of = (tenant: string) => ({ settings: { "app.tenant": tenant } });
const REFUSAL = { code: "USAGE", message: expect.stringContaining("prismaSessions(db)") };

function ending<P extends { end(): Promise<void> }>(pool: P): P {
  onTestFinished(() => pool.end());
  return pool;
}

const ADAPTERS: Record<string, (db: Holdfast | Session) => Promise<SqlDriverAdapter>> = {
  "pg": (db) => new PrismaPg(ending(new Pool(db))).connect(),
  "pg with named statements": (db) =>
    new PrismaPg(ending(new Pool(db)), { statementNameGenerator: ({ sql }) => sql.slice(0, 60) })
      .connect(),
  "Neon": async (db) =>
    Object.assign(await new PrismaNeon({}).connect(), { client: ending(new neon.Pool(db)) }),
  "Neon over HTTP": async (db) =>
    Object.assign(await new PrismaNeonHttp("postgres://app@127.0.0.1/unused", {}).connect(), {
      // oxlint-disable-next-line typescript/unbound-method -- the adapter detaches it too
      client: neon.neon(db).query,
    }),
};

describe.skipIf(missing)("Prisma 7", () => {
  const place = tenants();
  let db: Holdfast;
  beforeEach(async () => {
    db = place.open("direct");
    await db.execute("delete from entry");
    onTestFinished(() => db.close());
  });
  const stored = async () => (await db.query("select tenant from entry")).rows;
  const extended = <T>(query: () => Promise<T>) =>
    prismaSessions(db).query.$allOperations({ args: {}, query });

  describe.each(Object.entries(ADAPTERS))("over its adapter for %s", (_name, open) => {
    test("is refused without prismaSessions once there are tenants, whoever sends the call", async () => {
      using warn = vi.spyOn(console, "warn");
      const adapter = await open(db), add = () => adapter.queryRaw(ADD);
      await expect(db.withSession(add, of("Ann"))).rejects.toMatchObject(REFUSAL);
      await expect(add(), "outside a session").rejects.toMatchObject(REFUSAL);
      await expect(db.withSession(add, { withoutTenant: true })).rejects.toMatchObject(REFUSAL);
      expect(await stored()).toEqual([]);
      expect(warn).not.toHaveBeenCalled();
    });

    test("runs with prismaSessions, which does not cover another PrismaClient", async () => {
      const adapter = await open(db), add = () => adapter.queryRaw(ADD);
      await db.withSession(async () => {
        expect((await extended(add)).rows).toEqual([["Ann"]]);
        await expect(add()).rejects.toMatchObject(REFUSAL);
      }, of("Ann"));
      expect((await extended(add)).rows).toEqual([[null]]);
    });

    test("needs no prismaSessions without tenants, or over a session", async () => {
      const adapter = await open(db), settings = { application_name: "a", lock_timeout: 900 };
      await adapter.queryRaw(ADD);
      await db.withSession(() => adapter.queryRaw(ADD), { settings });
      const ofAnn = await open(db.session(of("Ann")));
      expect((await db.withSession(() => ofAnn.queryRaw(ADD), of("Bob"))).rows).toEqual([["Ann"]]);
    });
  });

  test("a transaction begins and ends past the extension, and its statements need that", async () => {
    const adapter = await new PrismaPg(ending(new Pool(db))).connect();
    await db.withSession(async () => {
      const tx = await adapter.startTransaction("SERIALIZABLE");
      await expect(tx.queryRaw(ADD)).rejects.toMatchObject(REFUSAL);
      await tx.createSavepoint?.("nested");
      await extended(() => tx.queryRaw(ADD));
      await tx.releaseSavepoint?.("nested");
      await tx.executeRaw(statement("COMMIT"));
      await tx.commit();
    }, of("Ann"));
    expect(await stored()).toEqual([{ tenant: "Ann" }]);
  });

  test("other callers that ask for arrays with their own parsers are not taken for it", async () => {
    const entry = pgTable("entry", { tenant: text() }), pool = ending(new Pool(db));
    const read = { text: "select tenant from entry", values: [], rowMode: "array" as const };
    const seen = await db.withSession(async () => [
      await overPg(pool).select().from(entry),
      await overNeon(ending(new neon.Pool(db))).select().from(entry),
      await overHttp(neon.neon(db) as never).select().from(entry),
      (await pool.query({ name: "read", ...read, types: pg.types })).rows,
      (await pool.query({ ...read, types: { getTypeParser: () => String } })).rows,
    ], of("Ann"));
    expect(seen).toEqual([[], [], [], [], []]);
  });
});
