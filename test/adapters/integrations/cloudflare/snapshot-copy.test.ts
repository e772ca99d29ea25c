/** Which changes of the shared state the coordinator copies to KV. */

import { expect, test } from "vitest";
import { SnapshotCopier } from "../../../../adapters/integrations/cloudflare/snapshot-copy.ts";
import { sharedStage } from "../../../support/stage/shared.ts";

test.each(
  [
    ["its first answer", {}, 0],
    ["no later answer", { saw: "up", agoMs: 500 }, undefined],
  ] as const,
)("of a server, the copy gets %s", (_, earlier, dueInMs) => {
  const { store } = sharedStage();
  const copier = new SnapshotCopier(
    { read: async () => undefined, write: async () => {} },
    () => 0,
  );
  store.hear("one", { id: "a", ...earlier });
  copier.begin(store.cluster);
  store.hear("other", { id: "a", saw: "up", agoMs: 0 });
  expect(copier.dueInMs(store.cluster)).toBe(dueInMs);
});
