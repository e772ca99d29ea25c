/**
 * Lets the statements of several callers share one Sync, while each stays a separate transaction. There are two
 * reasons:
 *
 * - The server flushes its socket at each Sync. Without one it coalesces the responses
 *   (`src/pool/pipelining/rules/coalescing.ts`).
 * - Several Syncs are unsafe behind PgBouncer. Before 1.21 it gives the session to another client after a ReadyForQuery
 *   if it has not read the next Sync yet, or if the client disconnects (`expect_rfq_count` and `disconnect_client` in
 *   its source). That client then gets the remaining responses. PgBouncer does not report its version.
 *
 * So BEGIN and COMMIT replace each Sync but the last. BEGIN follows the statement, and turns its implicit transaction
 * into a block (PostgreSQL manual, "Pipelining"). A failed statement therefore leaves no block open, which statement
 * pooling would refuse. The server skips the statements after a failed one.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { MessageWriter } from "../../../../shared/postgres/protocol/frontend.ts";
import type { Request } from "../pipeline.ts";

/** The encoded messages for BEGIN and COMMIT in three forms: unnamed, with a named Parse, and already prepared. */
type Commits = Readonly<Record<"unnamed" | "prepare" | "prepared", Buffer>>;

let commits: Commits | undefined;

/**
 * Replaces the Sync of `last`, at the end of `writes`, with BEGIN and COMMIT, so that `last` shares the Sync of `next`.
 * Both commands are prepared again after each Sync, because the server may have skipped their Parse, or a function may
 * have replaced them.
 */
export function shareSync(
  last: Request,
  next: Request,
  writes: MessageWriter,
  mayPrepare: boolean,
): void {
  const { unnamed, prepare, prepared } = commits ??= encodeCommits();
  writes.replaceSync(!mayPrepare ? unnamed : last.followsCommit ? prepared : prepare);
  last.sharesSync = next.followsCommit = true;
}

function encodeCommits(): Commits {
  const messages = new MessageWriter();
  const both = (write: (text: string, name: string) => MessageWriter): Buffer => {
    for (const text of ["begin", "commit"]) write(text, `holdfast_${text}`).execute(0);
    return messages.take();
  };
  return {
    unnamed: both((text) => messages.parse("", text, []).bind("", [])),
    prepare: both((text, name) => messages.close(name).parse(name, text, []).bind(name, [])),
    prepared: both((_, name) => messages.bind(name, [])),
  };
}
