import { expect, test } from "vitest";
import { errorOf, soloStage, sqlError } from "../../support/stage/mod.ts";

test.each([{ exactlyOnce: true }, { idempotencyKey: "k" }])(
  "a permission error on the token table names the grants and has executed: no: %o",
  async (how) => {
    const s = soloStage();
    s.a.answer = () => sqlError("42501", "permission denied for table holdfast_token");
    const error = await errorOf(s, s.db.query("insert into t values (1)", [], how));
    expect(error).toMatchObject({ code: "USAGE", executed: "no" });
    expect(error.message).toContain("grant it select, insert and update");
  },
);

test("tokens.outcome() and tokens.prune() suggest tokens.prepare() if the table is missing", async () => {
  const s = soloStage();
  s.a.answer = () => sqlError("42P01", 'relation "holdfast_token" does not exist');
  for (const ask of [() => s.db.tokens.outcome("k"), () => s.db.tokens.prune({ olderThanMs: 1 })]) {
    const error = await errorOf(s, ask());
    expect(error).toMatchObject({ code: "USAGE" });
    expect(error.message).toContain("db.tokens.prepare()");
  }
});
