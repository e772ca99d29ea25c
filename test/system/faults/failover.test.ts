/**
 * Failovers on a real cluster with synchronous replication: nothing acknowledged is lost, whoever dies and however.
 */

import { expect, test } from "vitest";
import type { HoldfastEvent } from "../../../mod.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { failoverScene, openOn, stepsOf } from "./failover-scene.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test.skipIf(missing)(
  "a primary that is killed is replaced at once, and nothing acknowledged is lost",
  { timeout: 60_000 },
  async () => {
    await using scene = await failoverScene();
    const { cluster, db } = scene;
    await scene.writeSome(20);
    await scene.writing(async () => {
      await cluster.primary.kill();
      await scene.nextWrite();
    });
    expect(scene.primary()).not.toBe("primary");
    expect(await scene.lost()).toEqual([]);
    expect(await scene.quorumOf(scene.primary())).toMatch(/^ANY 1/);
    console.log(`SIGKILL: ${scene.figures()}`);
    expect(db.stats().primary).toBe(scene.primary());
  },
);

test.skipIf(missing)(
  "a primary that hangs is replaced, and acknowledges nothing when it wakes up",
  { timeout: 60_000 },
  async () => {
    await using scene = await failoverScene();
    const { cluster } = scene;
    await scene.writeSome(20);
    await scene.writing(async () => {
      cluster.primary.freeze();
      await scene.nextWrite();
    });
    expect(scene.primary()).not.toBe("primary");
    console.log(`SIGSTOP: ${scene.figures()}`);
    cluster.primary.thaw();
    // It still takes itself for the primary, but no standby confirms anything to it.
    const unconfirmed = cluster.primary.query("insert into t values (-1)", [], {
      timeoutMs: 1_000,
    });
    expect(await unconfirmed.then(() => "acknowledged", () => "refused")).toBe("refused");
    await scene.writeSome(20);
    expect(scene.primary()).not.toBe("primary");
    expect(await scene.lost()).toEqual([]);
  },
);

test.skipIf(missing)(
  "a switchover and a failback neither fail nor lose a write",
  { timeout: 60_000 },
  async () => {
    await using scene = await failoverScene({
      recovery: {
        failover: "automatic",
        synchronous: 1,
        // What an operator, or a provider's interface, would do.
        demote: async (from, { to }) => scene.restartAsReplica(from, to),
      },
      probe: { intervalMs: 500 },
    });
    await scene.writeSome(20);
    await scene.writing(async () => {
      const report = await scene.db.failover("primary", "replica1");
      expect(report).toMatchObject({ promoted: true, generation: 2, synchronous: 1 });
      console.log(`switchover: ${Math.round(report.pauseMs ?? NaN)} ms without a primary`);
      await scene.nextWrite();
      await scene.follows("primary", "replica1");
      const back = await scene.db.failback();
      expect(back).toMatchObject({ from: "replica1", to: "primary", generation: 3 });
      await scene.nextWrite();
    });
    expect(scene.refused).toEqual([]);
    expect(scene.primary()).toBe("primary");
    expect(await scene.lost()).toEqual([]);
    console.log(`there and back: ${scene.figures()}`);
  },
);

test.skipIf(missing)(
  "automatic failback to the rejoined old primary neither loses nor refuses a write",
  { timeout: 120_000 },
  async () => {
    let demoted: Promise<void> = Promise.resolve();
    await using scene = await failoverScene({
      recovery: {
        failover: "automatic",
        synchronous: 1,
        failback: "automatic",
        failbackAfterMs: 2_000,
        demote: (from, { to }) => demoted = scene.restartAsReplica(from, to),
      },
      probe: { intervalMs: 500 },
    });
    await scene.writeSome(5);
    await scene.writing(async () => {
      await scene.cluster.primary.kill();
      await scene.nextWrite();
    });
    const heir = scene.primary();
    expect(heir).not.toBe("primary");
    // What was on its way when it was killed is doubtful. From here on nothing may be.
    const doubtful = scene.refused.length;
    await scene.writing(async () => {
      await scene.restartAsReplica("primary", heir);
      await scene.follows("primary", heir);
      await scene.becomes("primary");
      await scene.nextWrite();
      await demoted;
      await scene.follows(heir, "primary");
    });
    console.log(`failback: ${scene.figures()}`);
    expect(scene.refused.slice(doubtful)).toEqual([]);
    expect(scene.primary()).toBe("primary");
    expect(await scene.cluster.primary.isStandby()).toBe(false);
    expect(await scene.quorumOf("primary")).toMatch(/^ANY 1/);
    expect(await scene.lost()).toEqual([]);
  },
);

test.skipIf(missing)(
  "only one of two processes promotes, and both write to the new primary",
  { timeout: 60_000 },
  async () => {
    await using scene = await failoverScene();
    const events: HoldfastEvent[] = [];
    await using other = openOn(scene.cluster, {}, events);
    await other.query("select 1");
    await scene.writeSome(5);
    await scene.writing(async () => {
      await scene.cluster.primary.kill();
      const [written] = await Promise.all([
        // Its line may not have heard of the death yet: what was sent on it is not known to have run.
        other.execute("insert into t values (-1)", [], { timeoutMs: 10_000, idempotent: true }),
        scene.nextWrite(),
      ]);
      expect(written.servedBy).toBe(scene.primary());
    });
    const promotions = [...stepsOf(scene.events), ...stepsOf(events)].filter((step) => {
      return step.startsWith("promote");
    });
    expect(promotions).toEqual([`promote ${scene.primary()}`]);
    expect(await scene.lost()).toEqual([]);
  },
);

test.skipIf(missing)(
  "another process resumes a failover whose process died just before the promotion",
  { timeout: 60_000 },
  async () => {
    // This one only follows: its idle lines tell it of the death as soon as the other one's do.
    await using scene = await failoverScene({ recovery: { failover: "manual" } });
    const events: HoldfastEvent[] = [];
    let tellDead = (): void => {};
    const died = new Promise<void>((resolve) => {
      tellDead = resolve;
    });
    const dying = openOn(scene.cluster, {
      recovery: {
        failover: "automatic",
        synchronous: 1,
        promote: () => {
          tellDead();
          return new Promise(() => {});
        },
      },
      closeTimeoutMs: 0,
    }, events);
    // Who begins after the death, or never looked, does not know which timeline died, and begins nothing by itself.
    await dying.discover();
    await scene.cluster.waitProtected();
    await scene.cluster.primary.kill();
    void dying.execute("insert into t values (-1)").catch(() => {});
    await died;
    await dying.close();
    expect(await scene.cluster.replicas[0]?.isStandby()).toBe(true);
    const later: HoldfastEvent[] = [];
    await using heir = openOn(scene.cluster, {}, later);
    await heir.discover();
    await scene.writing(() => scene.nextWrite());
    expect(stepsOf(events).at(-1)).toBe(`promote ${scene.primary()}`);
    expect(stepsOf(later).filter((step) => step.startsWith("cut"))).toEqual([]);
    expect(stepsOf(later)).toContain(`promote ${scene.primary()}`);
    expect(await scene.lost()).toEqual([]);
  },
);
