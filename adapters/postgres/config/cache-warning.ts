/**
 * Tells people that reads may be older than they take them to be.
 *
 * @module
 */

import type { PostgresOptions } from "./options.ts";

let isTold = false;

/** Once in a process, for a Hyperdrive of which nobody has said whether it has a cache. */
export function warnOfCache({ hyperdrive, cached, fresh }: Partial<PostgresOptions>): void {
  if (hyperdrive === undefined || (cached ?? fresh) !== undefined || isTold) return;
  isTold = true;
  // oxlint-disable-next-line no-console -- people have to see it who listen to nothing yet
  console.warn(
    "holdfast: postgres({ hyperdrive }) does not say whether this Hyperdrive has its query cache on. If it has, reads " +
      "that must be fresh may be answered with data of up to 75 seconds ago: there is no promised way past that cache. " +
      "Use a binding with its cache off (wrangler hyperdrive update <id> --caching-disabled true) and say cached: false, " +
      "or give one as fresh beside this. " +
      "cached: true leaves it as it is, without this warning.",
  );
}
