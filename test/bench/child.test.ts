import { describe, expect, test } from "vitest";
import { runInChild } from "../../bench/child/run-in-child.ts";
import { instant } from "../../bench/instant.ts";
import type { SlowJob, SlowSample } from "../../bench/slow/turn.ts";
import { freePort } from "../support/cluster/place.ts";

const NOWHERE = `postgres://nobody@127.0.0.1:${await freePort()}/nothing`;

const SLOW: SlowJob = {
  part: "slow",
  name: "holdfast p2c",
  targets: [
    { id: "primary", role: "primary", url: NOWHERE },
    { id: "replica1", role: "replica", url: NOWHERE },
  ],
  slowed: "replica1",
  perSecond: 10,
  warmUpMs: 1,
  fastMs: 1,
  slowMs: 1,
};

const OPTIONS = { deadlineMs: 50_000, onWarm: instant };

describe("runInChild()", () => {
  test("refused connections are counted as failures in the returned sample", async () => {
    const job = { ...SLOW, name: "plain round robin", perSecond: 100, slowMs: 300 };
    const sample = await runInChild<SlowSample>(job, OPTIONS);
    expect(sample).toMatchObject({ firstError: expect.stringContaining("ECONNREFUSED") });
    expect(sample.failed).toBeGreaterThan(0);
  });

  test("an unknown contestant rejects with the child's error", async () => {
    const job = { ...SLOW, name: "an unknown reader" };
    await expect(runInChild(job, OPTIONS)).rejects.toThrow("an unknown reader");
  });

  test("an onWarm that throws rejects with its error", async () => {
    const onWarm = (): number => {
      throw new Error("boom");
    };
    await expect(runInChild(SLOW, { ...OPTIONS, onWarm })).rejects.toThrow("boom");
  });

  test("a turn that hangs rejects after deadlineMs", async () => {
    const onWarm = (): Promise<number> => new Promise(() => {});
    await expect(runInChild(SLOW, { deadlineMs: 1_500, onWarm })).rejects.toThrow("1500 ms");
  });
});
