/**
 * One statement on its way: sent, being answered, settled. There are three kinds, `prepared-run.ts`,
 * `driver-run.ts` and `script-run.ts`; the connection gives each frame to whichever is under way.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Failure, FailurePhase } from "../../../../src/model/failure.ts";
import type { Answer, ServerWarning } from "../../../../src/model/result.ts";
import type { ServerFields } from "../../protocol/error-fields.ts";

/** How the caller is told; exactly one of the two is called, once. */
export interface Settle {
  readonly resolve: (answer: Answer) => void;
  readonly reject: (failure: Failure) => void;
}

/** What is under way on a connection: a statement, or a script of several. */
export interface Exchange extends Pick<Settle, "reject"> {
  /** How far it has come. */
  readonly phase: FailurePhase;
  /** One message of its answer. */
  frame(bytes: Buffer, at: number, end: number): void;
  /** The server's ERROR; ends the statement, not the connection. */
  refused(fields: ServerFields): void;
  /** All the messages that came together, after each was told. */
  batch(bytes: Buffer): void;
}

/** What an exchange may do to the connection it runs on. */
export interface Line {
  /** Whether statements of other callers were sent behind the one that is being answered. */
  readonly hasFollowers: boolean;
  /** Takes the exchange off the line, which goes on with the next one; gives the warning that came by. */
  finish(): ServerWarning | undefined;
  /** The warning that came by since the last one was taken. */
  takeWarning(): ServerWarning | undefined;
  /** The line is of no use any more; rejects the exchange under way. */
  die(failure: Failure): void;
}
