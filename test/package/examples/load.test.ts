import { expect, test } from "vitest";
import { underLoad } from "../../../examples/demo/load.ts";
import { freshTally } from "../../../examples/demo/tally.ts";
import { soloStage } from "../../support/stage/mod.ts";

test("underLoad() cancels the calls in flight when its work fails", async () => {
  // Virtual time stands still, so no call gets an answer or times out.
  const { db } = soloStage();
  const tally = freshTally();
  const load = { db, tally, readers: 1, writers: 1, now: () => 0 };
  await expect(underLoad(load, () => Promise.reject(new Error("a step")))).rejects.toThrow(
    "a step",
  );
  expect(tally).toMatchObject({
    readErrorsByCode: { ABORTED: 1 },
    failures: [{ code: "ABORTED" }],
  });
});
