/** Migrations that outlast every default timeout, on virtual time. */

import { sql as drizzleSql } from "drizzle-orm";
import { Kysely, sql } from "kysely";
import { Migrator } from "kysely/migration";
import { describe, expect, test } from "vitest";
import { rows, scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { drizzle, drizzleMySql, migrate } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { soloStage } from "../../support/stage/mod.ts";
import { migrationsOf } from "./drizzle/migrations.ts";

const BACKFILL = "update pets set name = 'Rex'";
const SLOW_MS = 7_200_000;

/** A server at which only the statements that contain `slow` take time. Health checks run as usual. */
function slowAt(slow: string) {
  const { db, a, clock } = soloStage({ probe: {} });
  let begin: () => void;
  const begun = new Promise<void>((resolve) => begin = resolve);
  a.latencyMs = 0;
  a.answer = (text) => {
    if (text.includes(slow)) {
      a.latencyMs = SLOW_MS;
      queueMicrotask(() => a.latencyMs = 0);
      begin();
    }
    return rows();
  };
  /** The clock stands still until the slow statement begins, because a migrator may read files first. */
  async function finish<T>(work: Promise<T>): Promise<T> {
    await Promise.race([begun, work]);
    return await clock.runUntil(work, 3 * SLOW_MS);
  }
  return { db, a, finish };
}

describe("migrate() of holdfast/drizzle", () => {
  test.each([
    ["without a session's timeout", {}],
    ["in a session with a short timeout", { timeoutMs: 1_000 }],
  ])("commits a migration of two hours %s", async (_, options) => {
    const { db, a, finish } = slowAt(BACKFILL);
    using config = migrationsOf([BACKFILL]);
    await finish(migrate(drizzle(db.session(options)), config));
    expect(a.statements).toContain(BACKFILL);
    expect(a.statements.at(-1)).toBe("commit");
  });

  test("waits for a lock on the table of migrations", async () => {
    const { db, a, finish } = slowAt("order by created_at");
    using config = migrationsOf([BACKFILL]);
    await finish(migrate(drizzle(db), config));
    expect(a.statements).toContain("commit");
  });

  test("ends with the session's signal", async () => {
    const { db, a, finish } = slowAt(BACKFILL);
    using config = migrationsOf([BACKFILL]);
    const stop = new AbortController();
    a.clock.after(SLOW_MS / 2, () => stop.abort());
    await expect(finish(migrate(drizzle(db.session({ signal: stop.signal })), config))).rejects
      .toMatchObject({ code: "ABORTED" });
    expect(a.statements.slice(a.statements.indexOf(BACKFILL))).not.toContain("commit");
  });

  test("leaves the timeout of other transactions", async () => {
    const { db, finish } = slowAt(BACKFILL);
    using config = migrationsOf(["create table pets (name text)"]);
    const orm = drizzle(db);
    await migrate(orm, config);
    await expect(finish(orm.transaction((tx) => tx.execute(drizzleSql.raw(BACKFILL))))).rejects
      .toMatchObject({ code: "DEADLINE" });
  });
});

describe("Kysely's Migrator", () => {
  const migratorOf = (db: Kysely<unknown>, text: string, disableTransactions = false) => {
    const up = async (on: Kysely<unknown>) => void await sql.raw(text).execute(on);
    const provider = { getMigrations: () => Promise.resolve({ one: { up } }) };
    return new Migrator({ db, provider, disableTransactions });
  };

  test.each([
    ["a statement", BACKFILL, false],
    ["a commit", "commit", false],
    ["a statement outside a transaction", BACKFILL, true],
  ])("waits two hours for %s", async (_, slow, disableTransactions) => {
    const { db, finish } = slowAt(slow);
    const kysely = new Kysely<unknown>({ dialect: new HoldfastDialect(db) });
    expect(await finish(migratorOf(kysely, BACKFILL, disableTransactions).migrateToLatest()))
      .toEqual({ results: [{ migrationName: "one", direction: "Up", status: "Success" }] });
  });

  test("keeps a session's timeout for each statement", async () => {
    const { db, a, finish } = slowAt(BACKFILL);
    const dialect = new HoldfastDialect(db.session({ timeoutMs: 1_000 }));
    const { error } = await finish(migratorOf(new Kysely({ dialect }), BACKFILL).migrateToLatest());
    expect(error).toBeDefined();
    expect(a.statements).toContain(BACKFILL);
    expect(a.statements).not.toContain("commit");
  });

  test("leaves the timeout of later statements on its connection", async () => {
    const { db, finish } = slowAt(BACKFILL);
    const kysely = new Kysely<unknown>({ dialect: new HoldfastDialect(db) });
    await expect(finish(
      kysely.transaction().execute(async (tx) => {
        const { error } = await migratorOf(tx, "create table pets (name text)").migrateToLatest();
        expect(error).toBeUndefined();
        await sql.raw(BACKFILL).execute(tx);
      }),
    )).rejects.toMatchObject({ code: "DEADLINE" });
  });
});

test.each(
  [
    ["postgres", drizzle],
    ["mysql", drizzleMySql],
  ] as const,
)(
  "migrate() does not wait at a scripted %s that gives every statement one row",
  async (dialect, open) => {
    const connector = scripted({ dialect });
    await using db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
    using config = migrationsOf([BACKFILL]);
    await expect(migrate(open(db), config)).resolves.toBeUndefined();
  },
);
