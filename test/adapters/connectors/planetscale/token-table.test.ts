/**
 * The table of tokens on MySQL over the years: MySQL behind PlanetScale's API.
 */

import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { createHoldfast } from "../../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import { apiError } from "./faults.ts";
import { planetscaleGround } from "./ground.ts";
import { whyNoMysql } from "./mysql.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

describe.skipIf(missing)(`db.tokens.prepare() on MySQL ${missing ?? ""}`, () => {
  const ground = planetscaleGround();
  let db: Holdfast;
  const connect = (table = "holdfast_token"): Holdfast =>
    createHoldfast({
      endpoints: [{ id: "main", role: "primary", connector: planetscale(ground.double.url()) }],
      probe: { intervalMs: 0 },
      alerts: false,
      tokens: { table },
    });
  const layout = () =>
    ground.pair.primary.query(
      "select column_name, column_type, column_key, column_default from information_schema.columns " +
        "where table_schema = 'app' and table_name = 'holdfast_token' order by 1",
    );
  beforeEach(async () => {
    await ground.pair.primary.query("drop table if exists app.holdfast_token");
    db = connect();
  });
  afterEach(() => db?.close());

  test.each(["holdfast_token", "app.holdfast_token"])(
    "concurrent clients upgrade an older %s to the current layout",
    async (table) => {
      await db.tokens.prepare();
      const whole = await layout();
      await ground.pair.primary.query("drop table app.holdfast_token");
      // A layout that no release had: without the column and the index that came last.
      await ground.pair.primary.query(
        "create table app.holdfast_token (id varchar(255) character set ascii collate ascii_bin not null primary key, " +
          "print varchar(64) character set ascii collate ascii_bin, outcome mediumtext character set utf8mb4, " +
          "at timestamp(6) not null default current_timestamp(6))",
      );
      await ground.pair.primary.query(
        "insert into app.holdfast_token (id, print, outcome) values ('old', 'transaction', '\"kept\"')",
      );
      const work = () => db.transaction(async () => "anew", { idempotencyKey: "old" });
      await expect(work()).rejects.toThrow("db.tokens.prepare()");
      const all = Array.from({ length: 5 }, () => connect(table));
      await Promise.all(all.map((one) => one.tokens.prepare()));
      await Promise.all(all.map((one) => one.close()));
      expect(await layout()).toEqual(whole);
      expect(await work()).toBe("kept");
    },
  );

  test("when direct DDL is disabled, the error contains the statements to run", async () => {
    const refusal = apiError("UNKNOWN", "direct DDL is disabled");
    ground.double.fault({ ...refusal, on: /^(create|alter) table/i });
    const error: unknown = await db.tokens.prepare().catch((thrown: unknown) => thrown);
    ground.double.heal();
    expect(error).toMatchObject({ code: "QUERY", executed: "no" });
    const [, script = ""] = /:\n([^]*);$/.exec((error as Error).message) ?? [];
    await ground.pair.primary.query(script.replace("`holdfast_token`", "app.holdfast_token"));
    ground.double.log.length = 0;
    await db.tokens.prepare();
    expect(ground.double.log.filter((text) => /^(create|alter)/.test(text))).toEqual([]);
  });
});
