import { expect, test } from "vitest";
import { caught, soloStage } from "../../support/stage/mod.ts";

const LIST = "select a from t where b in (#)";

function inList(count: number): [text: string, params: number[]] {
  const params = Array.from({ length: count }, (_, at) => at);
  return [LIST.replace("#", params.map((at) => `$${at + 1}`).join(", ")), params];
}

test("more than 65,535 parameters are rejected before anything is sent", async () => {
  const s = soloStage();
  await s.clock.runUntil(s.db.query(...inList(65_535)));
  const sent = s.a.statements.length;
  const error = await caught(s.db.query(...inList(65_536)));
  expect(error).toMatchObject({ name: "ParameterError", expected: 65_535, given: 65_536 });
  expect(error.message).toContain("65535");
  expect(error.message).toContain("unnest");
  expect(s.a.statements).toHaveLength(sent);
});

test("a connector's lower maxParams applies to each statement, also in a batch", async () => {
  const s = soloStage();
  Object.assign(s.a, { maxParams: 2_000 });
  const [fits, tooMany] = [inList(2_000), inList(2_001)];
  await s.clock.runUntil(s.db.query(...fits));
  await s.clock.runUntil(
    s.db.batch([{ text: fits[0], params: fits[1] }, { text: fits[0], params: fits[1] }]),
  );
  for (
    const call of [
      () => s.db.query(...tooMany),
      () => s.db.batch([{ text: tooMany[0], params: tooMany[1] }]),
      () => s.db.transaction((tx) => tx.query(...tooMany)),
    ]
  ) {
    expect(await s.clock.runUntil(caught(call()))).toMatchObject({
      name: "ParameterError",
      expected: 2_000,
    });
  }
});
