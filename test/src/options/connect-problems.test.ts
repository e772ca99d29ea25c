/** The `OptionError` of `connect()` and of `holdfast/pg`: every problem at once, named as the caller wrote it. */

import { describe, expect, test } from "vitest";
import { connect as connectNeon, neon } from "../../../adapters/connectors/neon/mod.ts";
import { connect as connectPlanetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { connect as connectPostgres } from "../../../adapters/connectors/postgres/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { problemsOf, refusedPaths } from "../../support/problems.ts";

const POSTGRES = "postgres://app:secret@db.invalid/shop";
const NEON = "postgres://app:secret@ep-a.aws.neon.tech/shop";

describe.each([
  ["postgres", connectPostgres, POSTGRES, "onNotice"],
  ["neon", connectNeon, NEON, "applicationName"],
  ["planetscale", connectPlanetscale, "mysql://app:secret@db.invalid/shop", "boost"],
])("connect() of holdfast/%s", (_, connect, url, own) => {
  test("says where each misplaced or misspelt option of both arguments belongs", () => {
    const target = { url, pool: {}, logQueries: true, max: 3, readPrefrence: "secondary" };
    const options = { [own]: 1, pasword: "secret", min: 1, Hedge: {}, rampMs: -1 };
    expect(problemsOf(() => connect(target, options)).map(({ allowed }) => allowed)).toEqual([
      `connect({ url, ${own} })`,
      "connect({ url, password })",
      "pool: { min }",
      "hedge",
      expect.stringContaining("milliseconds"),
      "connect(url, { pool })",
      "connect(url, { logQueries })",
      "connect(url, { pool: { max } })",
      "connect(url, { readPreference })",
    ]);
    expect(() => connect(target, options)).not.toThrow(/secret|endpoints/);
  });

  test("lists the options of its place for a name that resembles none", () => {
    const options = { constructor: 1, pool: { store: 1 } } as object;
    const problems = problemsOf(() => connect({ url, colour: 1 } as never, options));
    expect(problems).toHaveLength(3);
    for (const { allowed } of problems) expect(allowed).toMatch(/^one of (?!.*endpoints)/);
  });

  test("a missing target hides no other problem, and `problems` keeps its paths", () => {
    expect(refusedPaths(() => connect([undefined, "x", ""], { rampMs: -1 })))
      .toEqual(["connect([…])[0]", "connect([…])[2]", "rampMs", "endpoints[1].connector.url"]);
  });

  test.each<[unknown, string]>([
    ["x", "url in connect(…)"],
    [{ url: "x" }, "url in connect(…)"],
    [[url, "x"], "url in connect([…])[1]"],
    [[{ url, password: 1 }], "password in connect([…])[0]"],
    [5, "connect(…)"],
    [Array(101).fill(url), "connect([…])"],
  ])("the message has the caller's path, also at a later call (%#)", async (target, path) => {
    expect(() => connect(target as never)).toThrow(`Invalid ${path}:`);
    await using db = connect(target as never, { deferUrlCheck: true });
    await expect(db.query("select 1")).rejects.toThrow(`Invalid ${path}:`);
  });
});

test("connectionString is not called url", () => {
  expect(() => connectPostgres({ connectionString: "x" })).toThrow("Invalid connectionString in");
});

test("an option of the entry's driver is not suggested for another connector", () => {
  expect(() => connectPostgres(neon({ url: NEON, tls: {} } as never))).toThrow("one of url,");
});

test("holdfast/pg names the fields of its configuration", async () => {
  const host = "a.invalid,b.invalid";
  const holdfast = { replicas: [{ host }], max: 1, replica: [] };
  await expect(new Pool({ host, holdfast }).query("select 1")).rejects.toThrow(
    /holdfast\.max:.+ holdfast\.replica: expected replicas,.+Invalid host:.+ holdfast\.replicas\[0\]\.host:/s,
  );
});
