import { expect, test } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { describeFailover } from "../../../../adapters/apps/http/failover-preview.ts";
import { createHoldfast } from "../../../../mod.ts";
import { failoverMethod } from "../../../../src/operator-abilities.ts";

const running = { id: "a", health: "alive" } as const;
const dead = { id: "a", health: "down" } as const;
const current = { id: "b", lagMs: 0 };

test("only a switchover that can fence the primary is lossless", () => {
  const lossless = (["cluster", "promotion", "routing", "choice"] as const).flatMap((method) =>
    [running, dead].filter((from) => describeFailover(method, from, current, []).isLossless)
      .map(({ health }) => `${method} ${health}`)
  );
  expect(lossless).toEqual(["cluster alive"]);
});

test.each([
  [{ lagMs: 0 }, "b was up to date when last measured."],
  [{ lagMs: undefined }, "The lag of b is unknown."],
  [
    { lagMs: 40_000, replicationStopped: true },
    "b is at most 40 s behind, and has stopped replicating.",
  ],
])("a failover says what the replica lacks: %o", (figures, sentence) => {
  expect(describeFailover("cluster", dead, { id: "b", ...figures }, []).risks[0]).toContain(
    sentence,
  );
});

test("an endpoint that may not be promoted only gets the writes", async () => {
  await using db = createHoldfast({
    endpoints: [
      { id: "a", role: "primary", connector: scripted({ role: "primary" }) },
      { id: "b", role: "replica", connector: scripted({ role: "replica" }) },
      { id: "c", role: "replica", promotable: false, connector: scripted({ role: "replica" }) },
    ],
  });
  expect([await failoverMethod(db, "a", "b"), await failoverMethod(db, "a", "c")])
    .toEqual(["promotion", "routing"]);
});
