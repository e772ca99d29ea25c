import { EVERY_OPTION } from "../../../src/options/every-option.ts";
import { describe, expect, test } from "vitest";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import {
  checkedOptions,
  type SessionOptions,
  type TransactionOptions,
} from "../../../src/options/call.ts";
import { SESSION_KEYS, TRANSACTION_KEYS } from "../../../src/options/generated/keys.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import { tokenTableSql } from "../../../src/exactly-once/rules/table.ts";
import { soloStage } from "../../support/stage/mod.ts";
import { problemsOf, refusedPaths } from "../../support/problems.ts";

function tokensOf(tokens: unknown) {
  const connector = scripted();
  return resolveOptions(
    { endpoints: [{ id: "a", role: "primary", connector }], tokens },
    EVERY_OPTION,
  )
    .settings
    .tokens;
}

describe("HoldfastOptions.tokens", () => {
  test("defaults to the table holdfast_token, with exactlyOnce off", () => {
    expect(tokensOf(undefined)).toEqual({ table: "holdfast_token", exactlyOnce: false });
    expect(tokensOf({ table: "app.tokens", exactlyOnce: true })).toEqual({
      table: "app.tokens",
      exactlyOnce: true,
    });
  });

  test.each(["", "a b", 'a"b', "a;drop", "a.b.c", "1a", "a`b", "x".repeat(60), 7, null])(
    "rejects the table name %j, because the name is interpolated into SQL",
    (table) => {
      expect(refusedPaths(() => tokensOf({ table }))).toEqual(["tokens.table"]);
    },
  );

  test("reports an unknown key and a non-boolean exactlyOnce", () => {
    const wrong = () => tokensOf({ exactlyOnce: "yes", tabel: "x" });
    expect(refusedPaths(wrong)).toEqual(["tokens.tabel", "tokens.exactlyOnce"]);
  });
});

describe("a call's idempotency key", () => {
  const check = (options: TransactionOptions): string[] =>
    refusedPaths(() => checkedOptions(options, TRANSACTION_KEYS));

  test.each(["order:7", "a".repeat(200), "!~"])("may be %s", (idempotencyKey) => {
    expect(check({ idempotencyKey })).toEqual([]);
  });

  test.each(["", "a b", "a".repeat(201), "naïve", "holdfast:1", "a\n", 7 as unknown as string])(
    "may not be %j, and is not shown",
    (idempotencyKey) => {
      expect(problemsOf(() => checkedOptions({ idempotencyKey }, TRANSACTION_KEYS))).toMatchObject([
        { path: "options.idempotencyKey", value: "another value" },
      ]);
    },
  );

  test("cannot be combined with exactlyOnce: false", () => {
    expect(check({ idempotencyKey: "a", exactlyOnce: false })).toEqual(["options.idempotencyKey"]);
  });

  test("cannot be set for a whole session", () => {
    const options = { idempotencyKey: "a" } as SessionOptions;
    expect(refusedPaths(() => checkedOptions(options, SESSION_KEYS))).toEqual([
      "options.idempotencyKey",
    ]);
  });

  test("is generated separately for each call of an exactlyOnce session", async () => {
    const s = soloStage();
    const seen: unknown[] = [];
    const { answer } = s.a;
    s.a.answer = (text, params) => {
      if (text.startsWith("with holdfast_work")) seen.push(params.at(-2));
      return answer(text, params);
    };
    const session = s.db.session({ exactlyOnce: true });
    for (let n = 0; n < 100; n++) await s.clock.runUntil(session.query("delete from t"));
    expect(new Set(seen).size).toBe(100);
  });
});

describe("tokenTableSql()", () => {
  test("returns each dialect's script with the table name quoted, and rejects an invalid name", () => {
    expect(tokenTableSql("postgres", "app.tokens")).toContain(
      'create table if not exists "app"."tokens" (',
    );
    expect(tokenTableSql("mysql")).toContain("create table if not exists `holdfast_token` (");
    expect(() => tokenTableSql("postgres", "a; drop table b")).toThrow(RangeError);
  });
});
