import { expect, test } from "vitest";
import {
  afterAnswer,
  type FailureRun,
  isRecent,
  joinRuns,
  renews,
} from "../../../src/model/failure-run.ts";

const run = (since: number, lastAt = since): FailureRun => ({
  since: since * 1_000,
  lastAt: lastAt * 1_000,
});

test.each([
  ["two failures half a minute apart are one run", run(0), run(30), run(0, 30)],
  ["two failures a minute apart are not", run(0), run(60), run(60)],
  ["a full wait and a call a minute after its start are", run(0, 29), run(60), run(0, 60)],
  [
    "an outage of a day ends after four minutes without a failure",
    run(0, 86_400),
    run(86_641),
    run(86_641),
  ],
  ["a run inside another one adds nothing", run(0, 100), run(10, 20), run(0, 100)],
])("%s", (_, one, other, joined) => {
  expect(joinRuns(one, other)).toEqual(joined);
  expect(joinRuns(other, one)).toEqual(joined);
});

test("an answer ends the run, or the part before it", () => {
  expect(afterAnswer(run(10, 20), 20_000)).toBeUndefined();
  expect(afterAnswer(run(10, 20), 15_000)).toEqual(run(15, 20));
  expect(afterAnswer(run(10, 20), 5_000)).toEqual(run(10, 20));
});

test("the record of a day's failures never expires, and takes a write every two minutes", () => {
  let recorded = run(0), writes = 0;
  for (let second = 1; second <= 86_400; second++) {
    if (!isRecent(recorded, second * 1_000)) throw new Error(`It has expired at ${second} s`);
    if (!renews(run(0, second), recorded)) continue;
    recorded = run(0, second);
    writes++;
  }
  expect(writes).toBeLessThan(735);
});
