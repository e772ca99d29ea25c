/**
 * The call of a transaction or a batch: its own options, completed with its session's.
 *
 * @module
 */

import { TO_THE_DEADLINE } from "../exactly-once/kept-result.ts";
import type { FunctionCall } from "../exactly-once/idempotent-function.ts";
import type { BatchCall } from "../transactions/batch.ts";
import { OptionError } from "../errors.ts";
import { tokenFor } from "../options/tokens.ts";
import type { Token } from "../model/token.ts";
import {
  type BatchOptions,
  driverOptions,
  type SessionTerms,
  type TransactionOptions,
} from "../options/call.ts";
import type { SessionReads } from "./session-reads.ts";
import type { ClientState } from "../client/client-state.ts";

/** A transaction's call with its token, if it has one. */
export type MarkedTransaction = FunctionCall & { readonly token: Token | undefined };

/** Normalises checked options. Throws an `OptionError` for an option that the database does not support. */
export function readTransaction(
  client: ClientState,
  defaults: SessionTerms,
  reads: SessionReads,
  given: TransactionOptions,
): MarkedTransaction {
  const { isolation, readOnly = false, deferrable = false } = given;
  const token = readOnly ? undefined : tokenFor(client, given, defaults);
  const isPostgres = client.dialect === "postgres";
  if (deferrable && !isPostgres) {
    const allowed = "false. MySQL has no deferrable transactions";
    throw new OptionError([{ path: "options.deferrable", value: "true", allowed }]);
  }
  // SQLSTATE 0A000: "cannot use serializable mode in a hot standby".
  const needsPrimary = isolation === "serializable" && isPostgres;
  const { preference, bookmark } = reads.where(needsPrimary ? "primary" : given.readPreference);
  const { transactionMs } = client.settings.execution.timeout;
  const ofSession = defaults.hasImpliedTimeout ? 0 : defaults.timeoutMs ?? 0;
  return {
    readOnly,
    isolation,
    deferrable,
    // A session's timeout is chosen for single statements, so it only lengthens a transaction's.
    timeoutMs: given.timeoutMs ?? Math.max(transactionMs, ofSession),
    signal: given.signal ?? defaults.signal,
    preference,
    bookmark,
    retriesNowait: given.attempts !== undefined,
    attempts: given.attempts ?? (token ? TO_THE_DEADLINE : 1),
    settings: defaults.settings,
    comment: defaults.comment?.text,
    isolate: defaults.isolate,
    token,
    request: given.request,
    onReplay: given.onReplay,
  };
}

/** Adds the options that only a batch has. */
export function batchCall(
  call: MarkedTransaction,
  given: BatchOptions,
): BatchCall & MarkedTransaction {
  const { idempotent, onResult } = given;
  return { ...call, options: driverOptions(given), idempotent: idempotent === true, onResult };
}
