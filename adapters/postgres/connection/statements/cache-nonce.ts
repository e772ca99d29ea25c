/**
 * Keeps Hyperdrive's cache from answering a statement that has a session's settings. The cache finds a result by the text
 * without its comments, and by the parameters (…/hyperdrive/concepts/query-caching): it would give one tenant's rows to
 * the next. A stale row may be left to `uncacheable`, which Cloudflare does not promise; these may not. So the statement
 * gets one more parameter, which its text does not use and which is never the same.
 *
 * @module
 */

import { randomUUID } from "node:crypto";
import type { BindValue } from "../../protocol/frontend.ts";
import { tokenize } from "../sql/tokens.ts";

const UUID = 2950;

/** The parameters of a Parse and its Bind. */
export interface Parameters {
  readonly declared: readonly number[];
  readonly values: readonly BindValue[];
}

export function withNonce(text: string, { declared, values }: Parameters): Parameters {
  const next = `$${values.length + 1}`;
  // The caller has given too few values, and the server has to say so.
  const isUsed = text.includes(next) &&
    tokenize(text).some((token) => token.kind === "plain" && token.text === next);
  if (isUsed) return { declared, values };
  return {
    declared: [...values.map((_, i) => declared[i] ?? 0), UUID],
    values: [...values, randomUUID()],
  };
}
