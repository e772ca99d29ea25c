/** `connect(url, { deferUrlCheck: true })`: a client at module scope in a build without the URL. */

import { Kysely } from "kysely";
import { describe, expect, test } from "vitest";
import { connect as connectNeon } from "../../../adapters/connectors/neon/mod.ts";
import { connect as connectPlanetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { connect as connectPostgres } from "../../../adapters/connectors/postgres/mod.ts";
import { problemsOf, refusedPaths } from "../../support/problems.ts";

const DEFERRED = { deferUrlCheck: true };
const REFUSED = { code: "OPTION", executed: "no" };

describe.each([
  ["postgres", connectPostgres, "postgres://app:secret@db.invalid/shop"],
  ["neon", connectNeon, "postgres://app:secret@ep-a.aws.neon.tech/shop"],
  ["planetscale", connectPlanetscale, "mysql://app:secret@db.invalid/shop"],
])("connect() of holdfast/%s", (_, connect, url) => {
  const unset = [undefined, "", [undefined, undefined], { url: undefined }, [], [
    { url: undefined },
    "",
  ]] as never[];

  test.each(unset.map((target) => [target]))("the error for %j names the option", (target) => {
    expect(() => connect(target)).toThrow("{ deferUrlCheck: true }");
  });

  test.each([...unset, "placeholder"].map((target) => [target]))(
    "with %j every call fails with the OptionError",
    async (target) => {
      await using db = connect(target, { ...DEFERRED, readPreference: "secondary" });
      const calls = [
        () => db.sql`select 1`,
        () => db.query("insert into t values (1)", [], { exactlyOnce: true }),
        () => db.transaction((tx) => tx.query("select 1")),
        () => db.batch(["select 1"]),
        () => db.reserve(),
        ...db.dialect === "postgres" ? [() => db.stream("select 1").next()] : [],
        () => db.listen("a", () => {}),
        () => db.discover(),
        () => db.withSession(() => db.query("select 1")),
      ];
      for (const call of calls) await expect(call()).rejects.toMatchObject(REFUSED);
    },
  );

  test.each([undefined, "", { url: undefined } as never])(
    "the error for %j beside a URL says to set it or leave it out",
    async (missing) => {
      const advice = /\[1\].+Set it, or .+\.filter\(Boolean\)/;
      expect(() => connect([url, missing])).toThrow(advice);
      expect(() => connect([{ url }, missing])).toThrow(advice);
      expect(() => connect([url, missing])).not.toThrow(/deferUrlCheck|secret/);
      expect(() => connect([missing, url])).toThrow(/\[0\].+Set it/);
      await using db = connect([url, missing], DEFERRED);
      await expect(db.query("select 1")).rejects.toThrow(advice);
    },
  );

  test("a filtered list works without its optional target", async () => {
    await using db = connect([scripted(), undefined, ""].filter(Boolean), {
      readPreference: "secondaryPreferred",
    });
    expect((await db.query("select 1")).servedBy).toBe("db1");
    await connect([url, undefined].filter(Boolean)).close();
  });

  test("a filtered list without any URL asks for one", async () => {
    const none = [undefined, ""].filter(Boolean);
    const problems = [{ path: "connect(…)" }];
    expect(problemsOf(() => connect(none))).toMatchObject(problems);
    await using db = connect(none, DEFERRED);
    await expect(db.query("select 1")).rejects.toMatchObject({ ...REFUSED, problems });
  });

  test.each([{ id: "a", url }, { role: "primary", url }, { id: "a", connector: scripted() }])(
    "the error for the options of an endpoint says what to write (%#)",
    (endpoint) => {
      expect(() => connect([endpoint as never]))
        .toThrow(/connect\(\[primary, replica\]\).+createHoldfast\(\{ endpoints/);
    },
  );

  test("another invalid option is still thrown at once", () => {
    expect(refusedPaths(() => connect(undefined, { ...DEFERRED, pool: { max: 0 } }))).toContain(
      "pool.max",
    );
  });
});

test("the option changes nothing if all targets are valid, and no target is used if one is missing", async () => {
  const primary = scripted();
  await using partial = connectPostgres([primary, undefined], DEFERRED);
  await expect(partial.query("select 1")).rejects.toMatchObject({
    ...REFUSED,
    problems: [{ path: "connect([…])[1]" }],
  });
  expect(primary.connects).toBe(0);
  await using db = connectPostgres(primary, DEFERRED);
  expect((await db.query("select 1")).servedBy).toBe("db");
});

test("Drizzle, Kysely and a Pool take the client, and their queries fail with its error", async () => {
  await using db = connectPostgres(undefined, DEFERRED);
  const pool = new Pool(db);
  const kysely = new Kysely<{ t: object }>({ dialect: new HoldfastDialect(db) });
  await expect(drizzle(db).execute("select 1")).rejects.toMatchObject({ cause: REFUSED });
  await expect(kysely.selectFrom("t").selectAll().execute()).rejects.toMatchObject(REFUSED);
  await expect(pool.query("select 1")).rejects.toThrow("connect(…)");
  await expect(pool.connect()).rejects.toThrow("connect(…)");
  await pool.end();
});
