/**
 * Where chance begins in the tests: the same everywhere, so that a run that fails for one fails for all. `npm run
 * test:properties` draws another one.
 */

import process from "node:process";

/** The first seed; who needs several counts up from it. */
export const SEED: number = Number(process.env["HOLDFAST_SEED"] ?? 1);
