/**
 * A switchover and a kill under Patroni, on every way to connect. `npm run test:platforms` plays the other events, and
 * compares the pauses with the bare drivers', which needs a quiet machine.
 */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { judge } from "./judge.ts";
import { play } from "./play.ts";
import { Platform } from "./servers/platform.ts";
import { whyNoPlatform } from "./servers/programs.ts";
import { timeline } from "./timeline.ts";
import { contestantsOf, WAY_NAMES } from "./ways.ts";

const missing = whyNoPlatform();
if (missing) console.error(missing);

describe.skipIf(missing)(`in front of Patroni ${missing ?? ""}`, () => {
  const contestants = contestantsOf(WAY_NAMES).filter(({ driver }) => driver === "holdfast");
  let platform: Platform;

  beforeAll(async () => {
    platform = await Platform.start(["holdfast"]);
  });
  afterAll(() => platform?.stop());

  test.each(["switchover", "kill"] as const)(
    "a %s fails no read, and fails writes only as ambiguous",
    { timeout: 240_000 },
    async (event) => {
      const before = await platform.primary();
      const run = await play(platform, { event }, contestants);
      const verdicts = judge(run);
      const stories = run.histories.filter((_, index) => verdicts[index]?.faults.length !== 0)
        .map((history) => `${history.way}:\n${timeline(history, run)}`);
      if (stories.length > 0) console.error(stories.join("\n\n"));

      expect(verdicts.map(({ way, faults }) => [way, faults]))
        .toEqual(WAY_NAMES.map((way) => [way, []]));
      expect((await platform.primary()).name).not.toBe(before.name);
      // Reads that all went to the primary could not have been stale.
      const onReplicas = run.histories
        .filter(({ calls }) => calls.some(({ sighting }) => sighting?.onReplica));
      expect(onReplicas.map(({ way }) => way))
        .toEqual(expect.arrayContaining(["nodes", "haproxy", "pgbouncer"]));
    },
  );
});
