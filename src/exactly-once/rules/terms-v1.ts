/**
 * What a fingerprint holds beside the statements: a session's settings, so that one tenant's key never returns another's
 * stored rows, and the form of those rows. As in `fingerprint-v1.ts`, what this computes must never change.
 *
 * @module
 */

import type { RowMode } from "../../model/result.ts";
import type { SessionSettings } from "../../model/session-settings.ts";
import type { GivenStatement } from "./fingerprint-v1.ts";

/** The settings and the options of a call. */
export interface Terms {
  readonly settings?: Pick<SessionSettings, "entries"> | undefined;
  readonly options?: { readonly raw?: boolean; readonly rowMode?: RowMode | undefined } | undefined;
}

/** As further statements, whose NUL no real one has. A call without either has none. */
export function termsV1({ settings, options }: Terms): GivenStatement[] {
  const params = settings?.entries.map((entry) => entry.join("\0")).sort();
  return [
    ...(params ? [{ text: "\0settings", params }] : []),
    ...(options?.rowMode === "array" ? [{ text: "\0arrays", params: [] }] : []),
  ];
}
