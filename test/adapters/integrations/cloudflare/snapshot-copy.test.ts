/** Which changes of the shared state the coordinator copies to KV. */

import { expect, test } from "vitest";
import { SnapshotCopier } from "../../../../adapters/integrations/cloudflare/snapshot-copy.ts";
import { CLUSTER_DEFAULTS } from "../../../../src/model/cluster-rules.ts";
import { snapshotOf } from "../../../../src/sharing/rules/snapshot.ts";
import { sharedStage } from "../../../support/stage/shared.ts";

test.each(
  [
    ["its first answer", {}, 1_000],
    ["no later answer", { saw: "up", agoMs: 500 }, undefined],
  ] as const,
)("of a server, the copy gets %s", async (_, earlier, dueInMs) => {
  const { store } = sharedStage();
  const copier = new SnapshotCopier({ read: async () => undefined, write: async () => {} }, {
    get cluster() {
      return store.cluster;
    },
    now: () => 0,
    readRow: () => undefined,
    writeRow: () => {},
  });
  store.hear("one", { id: "a", ...earlier });
  await copier.write(snapshotOf(store.cluster, 0, CLUSTER_DEFAULTS));
  store.hear("other", { id: "a", saw: "up", agoMs: 0 });
  expect(copier.dueInMs()).toBe(dueInMs);
});
