/**
 * Sends a read with the login to a server that may be a pooler. Two Syncs in flight are unsafe there, so the read shares the
 * Sync of the login's queries (`shared-sync.ts`). A Flush between them lets the login end before the read does. If one of
 * those queries fails, the server skips the read.
 *
 * @module
 */

import { quietly } from "../../../../../src/model/quietly.ts";
import { notRun } from "../../../../shared/postgres/protocol/failure.ts";
import type { Step } from "../step.ts";
import { Run, type Settle } from "./run.ts";
import { shareSync } from "./shared-sync.ts";
import type { StatementSender } from "./statement-sender.ts";

/** Settles with `NOT_RUN` if the step cannot be sent that way. */
export function sendFirstRead(sender: StatementSender, step: Step, settle: Settle): void {
  const { pipeline: { last, writes }, status } = sender;
  const { safety, settings, readOnly, transfer } = step.options;
  const isPlain = safety === "read" && !step.isSimple && !settings && !readOnly && !transfer;
  if (!isPlain || !last || writes.size === 0) return settle(notRun("usable"), 0);
  const { isPooled } = status;
  // Nothing may be prepared, or checked by its name.
  status.isPooled = true;
  try {
    if (!quietly(() => sender.plan(step, "rerun"))) return settle(notRun("usable"), 0);
    const run = new Run(sender, [step], settle);
    shareSync(last, run, writes, false);
    writes.flushOutput();
    run.send();
    writes.flush();
  } finally {
    status.isPooled = isPooled;
  }
}
