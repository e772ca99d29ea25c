/**
 * Backups are restored, and replicas promoted by hand, beside the primary; applications have to find the right one.
 * `npm run simulate -- --restores --failovers n` plays very many.
 */

import { expect, test } from "vitest";
import { play } from "./play.ts";
import { seedCount } from "../../../support/short.ts";

const RUNS = seedCount(300);

/** Those in which it was once shown that a rule was wrong. */
const FOUND = [
  // An old primary was taken back by what it had said of its replicas before it died.
  200_044,
  // One that had been unreachable gave its replicas to a server that was promoted by hand.
  208_939,
  // What replicas had was not counted by a process that had just begun.
  101_891,
  // A server that had been barred was not followed when the former primary became its replica.
  61,
  // A restored backup with a few more transactions won against a primary that had its replicas.
  98,
];

test(
  "with restored backups, an application's acknowledged writes exist wherever it writes next",
  () => {
    const seeds = [...FOUND, ...Array.from({ length: RUNS }, (_, n) => n + 1)];
    for (const seed of seeds) {
      expect({ seed, breach: play(seed, { restores: true }).breach }).toEqual({
        seed,
        breach: undefined,
      });
    }
  },
  600_000,
);
