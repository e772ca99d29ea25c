/**
 * A request that `@planetscale/database` has made, for `holdfast/compat/planetscale`. There the driver writes the values
 * and reads the response, and a session outlasts the call: its state is data, which the caller keeps.
 *
 * @module
 */

import type { ValueFormat } from "../../../src/model/result.ts";

/** What the driver reads of a response. */
export interface ReadResponse {
  readonly ok: boolean;
  readonly status: number;
  readonly statusText: string;
  readonly headers: { forEach(each: (value: string, name: string) => void): void };
  text(): Promise<string>;
}

/** It travels as the option `values` of a call. The connector sets the fields that are writable. */
export interface Exchange extends ValueFormat {
  /** Is sent in place of the call's text and parameters. `undefined` only asks for a new session. */
  readonly query: string | undefined;
  /** The state to start from, outside a transaction. `null`: a new session, which the caller keeps. `undefined`: any. */
  readonly session: unknown;
  /** For a BEGIN: the SET TRANSACTION before it, which is repeated if the transaction begins again. */
  readonly characteristics: string | undefined;
  /** Whether a framework may cache the response, if the application tells it to. */
  readonly mayBeCached: boolean;
  /** The state in the last response that had one. */
  nextSession?: unknown;
  /** The response of the attempt that succeeded. */
  success?: ReadResponse;
  /** How the last attempt failed: with a response, or with an error of `fetch`. */
  failure?: { readonly response: ReadResponse } | { readonly thrown: unknown } | undefined;
  /** The connector's own ROLLBACK of the transaction that this request began. Resolves to the state after it, if any. */
  rollback?: Promise<unknown>;
}

export function isExchange(values: ValueFormat | undefined): values is Exchange {
  return values !== undefined && "query" in values;
}

/** The response, whose body can be read again. */
export function withText(
  { ok, status, statusText, headers }: ReadResponse,
  text: string,
): ReadResponse & Pick<Response, "json"> {
  const read = (): Promise<string> => Promise.resolve(text);
  // The driver called `json` before version 1.20.
  return { ok, status, statusText, headers, text: read, json: () => read().then(JSON.parse) };
}
