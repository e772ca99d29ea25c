/** What happens to the servers of the README's Worker. At the beginning the replica has every visitor's write. */

import { setTimeout as sleep } from "node:timers/promises";
import { OLD_PRIMARY_EVENTS } from "./old-primary.ts";
import type { Site } from "./site.ts";

/** Longer than the 15 s after which the store confirms that a server is down. */
const OUTAGE_SECONDS = 20;
const RESTART_MS = 3_000;

export const EVENTS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  async killed(site) {
    await site.traffic({ name: "replica killed" }, 5, () => site.kill(site.replica));
    await site.traffic({ name: "killed replica back" }, 2, () => site.restart(site.replica));
  },

  async frozen(site) {
    await site.traffic({ name: "replica frozen" }, 6, () => site.replica.freeze());
    await site.traffic({ name: "frozen replica back" }, 2, () => site.replica.thaw());
  },

  async lagging(site) {
    await site.replica.query("select pg_wal_replay_pause()");
    await site.traffic({ name: "replica lagging" }, 4);
    await site.kill(site.primary);
    const phase = {
      name: "replica lagging, primary restarting",
      isReadOnly: true,
      lacksWrites: true,
    };
    await site.traffic(phase, 0, () => sleep(RESTART_MS).then(() => site.restart(site.primary)));
  },

  "primary-killed": (site) =>
    outage(site, "killed", () => site.kill(site.primary), () => site.restart(site.primary)),

  "primary-frozen": (site) =>
    outage(site, "frozen", () => site.primary.freeze(), () => site.primary.thaw()),

  async "busy-failover"(site) {
    const old = site.primary;
    // Nobody writes yet, so the promoted replica gets cookies of the old timeline.
    await site.traffic({ name: "failover", isReadOnly: true }, 3, async () => {
      await site.kill(old);
      await sleep(RESTART_MS);
      await site.replica.promote();
    });
    site.primary = site.replica;
    await site.traffic({ name: "after the failover" }, 3);
    await site.traffic({ name: "old primary back" }, 4, () => site.restart(old));
  },

  ...OLD_PRIMARY_EVENTS,
};

/** The visitors read without a primary, while the writes of others wait for it. */
async function outage(
  site: Site,
  how: string,
  begin: () => unknown,
  end: () => unknown,
): Promise<void> {
  const phase = { name: `primary ${how}`, isReadOnly: true };
  let writes: Promise<void> | undefined;
  await site.traffic(phase, OUTAGE_SECONDS, async () => {
    await begin();
    writes = site.writeEverywhere(phase);
  });
  await end();
  await Promise.all([writes, site.traffic({ name: `${how} primary back` }, 0)]);
}
