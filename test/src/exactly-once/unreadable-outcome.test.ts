/**
 * What comes of an idempotency key whose row was written by a later release, or changed by somebody.
 */

import { expect, test } from "vitest";
import { changed, type Reply, rows } from "../../../adapters/connectors/scripted/mod.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import { fingerprintsV1, TRANSACTION_V1 } from "../../../src/exactly-once/rules/fingerprint-v1.ts";
import { errorOf, soloStage, sqlError } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";
const KEY = { idempotencyKey: "k" } as const;
const fingerprintOf = (kind: "statement" | "batch"): string =>
  fingerprintsV1({
    kind,
    statements: [{ text: INSERT, params: [] }],
    raw: false,
    dialect: "postgres",
  })[0] ?? "";

type Call = readonly [name: string, fingerprint: string, call: (db: Holdfast) => Promise<unknown>];
const CALLS: readonly Call[] = [
  ["a statement", fingerprintOf("statement"), (db) => db.query(INSERT, [], KEY)],
  ["a batch", fingerprintOf("batch"), (db) => db.batch([INSERT], KEY)],
  ["a transaction", TRANSACTION_V1, (db) => db.transaction((tx) => tx.query(INSERT), KEY)],
];

/** A primary whose table of tokens holds the key already. Says which of the caller's own statements ran. */
function scene(print: string, outcome: string) {
  const s = soloStage();
  const ran: string[] = [];
  s.a.answer = (text): Reply => {
    if (text.includes(" set seen_at ")) return { ...rows({ print, outcome }), rowsAffected: 1 };
    if (text.includes('insert into "holdfast_token"')) {
      return sqlError("23505", 'violates unique constraint "holdfast_token_pkey"');
    }
    if (text === INSERT) ran.push(text);
    return changed(1);
  };
  return { ...s, ran };
}

test.each(CALLS)(
  "%s: an outcome stored by a newer release is UNREADABLE_OUTCOME, with advice to update",
  async (_, print, call) => {
    const s = scene(print, '{"$holdfast":"decimal","is":"1.50"}');
    const error = await errorOf(s, call(s.db));
    expect(error).toMatchObject({
      name: "UnreadableOutcomeError",
      code: "UNREADABLE_OUTCOME",
      executed: "yes",
      endpoint: "a",
      token: "k",
    });
    expect(error.message).toContain("update this process");
    expect(s.ran).toEqual([]);
  },
);

test.each(CALLS)(
  "%s: a truncated outcome is UNREADABLE_OUTCOME, and the error hides its content",
  async (_, print, call) => {
    const s = scene(print, '{"rows":[{"email":"ann@exam');
    const error = await errorOf(s, call(s.db));
    expect(error).toMatchObject({ code: "UNREADABLE_OUTCOME", executed: "yes", token: "k" });
    expect(`${error.message}${String(error.cause)}`).not.toContain("ann");
    expect(s.ran).toEqual([]);
  },
);

test.each(CALLS)(
  "%s: a fingerprint from a newer release is UNREADABLE_OUTCOME, not KEY_REUSED",
  async (_, __, call) => {
    const s = scene("2:af3c", "1");
    const error = await errorOf(s, call(s.db));
    expect(error).toMatchObject({ code: "UNREADABLE_OUTCOME", executed: "unknown", token: "k" });
    expect(s.ran).toEqual([]);
  },
);

test.each(CALLS)(
  "%s: a key stored with a different fingerprint is KEY_REUSED",
  async (_, __, call) => {
    const s = scene("0123456789abcdef0123456789abcdef", "1");
    expect(await errorOf(s, call(s.db))).toMatchObject({ code: "KEY_REUSED", executed: "no" });
  },
);
