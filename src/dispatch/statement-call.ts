/**
 * The call of one statement: its own options, completed with its session's.
 *
 * @module
 */

import type { Call } from "../call/prepare-operation.ts";
import type { ClientState } from "../client/client-state.ts";
import type { MarkedCall } from "../exactly-once/idempotent-write.ts";
import type { GivenStatement } from "../exactly-once/rules/fingerprint-v1.ts";
import {
  checkedOptions,
  driverOptions,
  NO_OPTIONS,
  parseHedge,
  type QueryOptions,
  type SessionTerms,
} from "../options/call.ts";
import { QUERY_KEYS } from "../options/generated/keys.ts";
import { tokenFor } from "../options/tokens.ts";
import { type Capabilities, required } from "./capabilities.ts";
import type { SessionReads } from "./session-reads.ts";

/** What a statement takes from its session. */
interface StatementSession {
  readonly client: ClientState;
  readonly has: Capabilities;
  readonly defaults: SessionTerms;
  readonly reads: SessionReads;
}

/** Checks and normalises the options. Throws an `OptionError`. */
export function readStatement(
  { client, has, defaults, reads }: StatementSession,
  { text, params, fragment }: GivenStatement,
  options: QueryOptions | undefined,
  onPrimary: boolean,
): Call | MarkedCall {
  const given = options === undefined ? NO_OPTIONS : checkedOptions(options, QUERY_KEYS);
  const token = tokenFor(client, given, defaults);
  if (token) required(has, "exactlyOnce");
  const { preference, bookmark } = reads.where(given.readPreference);
  const call = {
    text,
    params,
    intent: given.intent,
    idempotent: given.idempotent === true,
    bulk: given.bulk === true,
    options: driverOptions(given),
    settings: defaults.settings,
    comment: defaults.comment?.text,
    isolate: defaults.isolate,
    timeoutMs: given.timeoutMs ?? (given.bulk === true ? undefined : defaults.timeoutMs),
    signal: given.signal ?? defaults.signal,
    preference,
    bookmark,
    onPrimary,
    hedge: parseHedge(given.hedge, client.settings.execution.retry),
  };
  if (!token) return call;
  // A raw result that may be stored holds only texts.
  const stored = call.options ? { ...call.options, mayDecode: undefined } : undefined;
  return { ...call, options: stored, token, fragment };
}
