/** Where a plain queue of the same size completes every call in time, holdfast does. `HOLDFAST_SCENARIOS` plays more. */

import process from "node:process";
import { expect, test } from "vitest";
import { holdfast, plainQueue, play } from "./play.ts";
import { scenarioOf, TIMEOUT_MS } from "./scenario.ts";
import { seedCount } from "../../../support/short.ts";

const COUNT = Number(process.env["HOLDFAST_SCENARIOS"] ?? seedCount(110));
/** The rare ones: a login that timed out during a pause, a retry behind a long queue, a long trial of the circuit, slow calls after an outage. */
const SEEDS = new Set([
  804,
  443,
  381,
  1021,
  1654,
  ...Array.from({ length: COUNT }, (_, n) => n + 1),
]);
/** A statement that starts a moment later can meet a trouble that the other client's missed. */
const IN_TIME_MS = 0.9 * TIMEOUT_MS;

test("mild troubles fail no call that a plain queue completes", async () => {
  const faults: string[] = [];
  let compared = 0;
  for (const seed of SEEDS) {
    const scenario = scenarioOf(seed);
    const plain = await play(scenario, plainQueue);
    if (plain.errors.length > 0 || plain.slowestMs > IN_TIME_MS) continue;
    compared++;
    const { errors } = await play(scenario, holdfast);
    if (errors.length === 0) continue;
    const troubles = scenario.troubles.map(({ kind, from, to }) => `${kind} ${from}-${to}`);
    faults.push(
      `seed ${seed} (${troubles.join(", ")}; plain queue: ${plain.slowestMs} ms): ` +
        `${errors.length} failed, first a ${errors[0]}`,
    );
  }
  expect(faults).toEqual([]);
  expect(compared).toBeGreaterThan(COUNT / 3);
}, 120_000 + COUNT * 2_000);
