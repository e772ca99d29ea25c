/** Reserves a connection on a stage. */

import type { Holdfast } from "../../../src/holdfast.ts";
import type { ReserveOptions } from "../../../src/options/reserve.ts";
import type { ReservedConnection } from "../../../src/reserved.ts";
import type { Stage } from "./mod.ts";

/** Lets time pass until it is there. */
export function reserved(
  s: Pick<Stage, "clock" | "db">,
  options?: ReserveOptions,
  of: Pick<Holdfast, "reserve"> = s.db,
): Promise<ReservedConnection> {
  return s.clock.runUntil(of.reserve(options));
}
