/**
 * Pipelining behind PgBouncer: the statements of several callers share one Sync, and each is still a transaction of its own.
 *
 * Several Syncs are not safe there. Before 1.21 PgBouncer gives the session to another client after a ReadyForQuery if it has
 * not read the next Sync yet, or if the client disconnects (`expect_rfq_count` and `disconnect_client` in its source). That
 * client then gets the remaining answers. PgBouncer does not tell its version.
 *
 * So BEGIN and COMMIT take the place of each Sync but the last. BEGIN follows the statement, and turns its implicit
 * transaction into a block (PostgreSQL manual, "Pipelining"). A statement that fails therefore leaves no block open, which
 * statement mode would refuse. The server skips those behind it.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { MessageWriter } from "../../protocol/frontend.ts";
import type { Request } from "../pipeline.ts";

let commit: Buffer | undefined;

/** Lets the request that is encoded next share the Sync of `last`, whose messages end `writes`. */
export function shareSync(last: Request, writes: MessageWriter): void {
  writes.replaceSync(commit ??= encodeCommit());
  last.sharesSync = true;
}

function encodeCommit(): Buffer {
  const messages = new MessageWriter();
  for (const text of ["begin", "commit"]) messages.parse("", text, []).bind("", []).execute(0);
  // Otherwise the answer would wait for a slow statement behind it.
  return messages.flushOutput().take();
}
