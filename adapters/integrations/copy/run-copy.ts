/**
 * Runs a COPY as a transfer that has its connection to itself.
 *
 * @module
 */

import type { TransferCall, TransferHost } from "../../../src/streaming/host.ts";
import { runTransfer } from "../../../src/streaming/run-transfer.ts";

const IN_COPY =
  "A COPY is running on this connection, which takes no other statement until its end. Await the COPY first, or use " +
  "another connection";
const UNFINISHED =
  "The transaction was rolled back, because its function returned during a COPY. Await copyFrom()";

/** May resolve to `undefined` if it was stopped. */
export function runCopy<T>(host: TransferHost, call: TransferCall<T>): Promise<T | undefined> {
  const commitRefusal = call.plan.classification.intent === "read" ? undefined : UNFINISHED;
  return runTransfer(host, { ...call, copy: { refusal: IN_COPY, commitRefusal } });
}
