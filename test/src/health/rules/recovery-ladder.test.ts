/**
 * Plays `recovery-ladder.txt` and writes down what the ladder says. After a change that is meant, run
 * `vitest run test/src/health -u` and read the difference.
 */

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import {
  beginLadder,
  climb,
  type Ladder,
  type LadderOptions,
  noLadder,
} from "../../../../src/health/rules/recovery-ladder.ts";
import { RECOVERY_NUMBERS } from "../../../../src/model/generated/defaults.ts";

const TRANSCRIPT = fileURLToPath(new URL("recovery-ladder.txt", import.meta.url));
const STEP = /^at (?<at>\d+) +(?<what>look|down|taken|recovered)(?: (?<random>[\d.]+))? +→/;

class Player {
  #options: LadderOptions = RECOVERY_NUMBERS;
  #ladder: Ladder = noLadder;

  /** The line with what it leads to. */
  play(line: string): string {
    if (line.startsWith("options")) {
      const given = [...line.matchAll(/(\w+)=([\d.]+)/g)].map((
        [, key, value],
      ) => [key, Number(value)]);
      this.#options = { ...RECOVERY_NUMBERS, ...Object.fromEntries(given) };
      this.#ladder = noLadder;
      return line;
    }
    const found = STEP.exec(line)?.groups;
    if (found === undefined) {
      if (line.includes("→")) throw new Error(`Not understood: ${line}`);
      return line;
    }
    const now = Number(found["at"]);
    const what = found["what"] ?? "";
    if (what === "down") this.#ladder = beginLadder(this.#ladder, now);
    if (what === "recovered") this.#ladder = noLadder;
    if (what === "taken" && now >= this.#ladder.dueAt) {
      this.#ladder = climb(this.#ladder, now, Number(found["random"] ?? 0), this.#options);
    }
    return `${line.slice(0, line.indexOf("→"))}→ ${describe(this.#ladder, now, this.#options)}`;
  }
}

function describe(ladder: Ladder, now: number, options: LadderOptions): string {
  if (ladder.last?.rung === "isolate") return `isolating, nothing is due`;
  if (ladder.dueAt === Infinity) return "nothing is due";
  const { rung, attempt } = climb(ladder, now, 0, options).last;
  return `${rung} ${attempt} ${now < ladder.dueAt ? `in ${ladder.dueAt - now} ms` : "is due"}`;
}

test("the ladder matches the transcript in recovery-ladder.txt", async () => {
  const player = new Player();
  const lines = readFileSync(TRANSCRIPT, "utf8").split("\n");
  const played = lines.map((line) => player.play(line)).join("\n");
  await expect(played).toMatchFileSnapshot(TRANSCRIPT);
});
