/**
 * A stage on which somebody else fails over.
 */

import { type Stage, stage, type StageOptions } from "./mod.ts";

/** A write. */
export const INSERT: string = "insert into t values (1)";

/** All roles are known, and the options say that a failover will come. */
export async function followed(options: StageOptions = {}): Promise<Stage> {
  const s = stage({ buffer: {}, ...options });
  await s.clock.runUntil(s.db.discover());
  return s;
}

/** Somebody promotes `b`. */
export function promote({ b }: Pick<Stage, "b">): void {
  b.role = "primary";
  b.generation = 2;
}

/** How often it was written. */
export function written({ statements }: Stage["a"]): number {
  return statements.filter((text) => text === INSERT).length;
}
