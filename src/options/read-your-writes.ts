/**
 * The `session` option (read your own writes): checked, and completed with defaults.
 *
 * @module
 */

import type { ReadYourWritesSettings } from "../sessions/state.ts";
import { hideTexts, type Inspector, kindOf } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";
import type { ReadYourWritesOptions } from "./types.ts";

/** A shorter secret could be guessed (our choice; the signature itself has 32 bytes). */
const LEAST_SECRET = 16;
/** Every bookmark is checked against each secret (our choice). */
const MAX_SECRETS = 10;

/** Reads the `session` option. Problems are added to the inspector; a secret is never shown. */
export function readYourWrites(inspector: Inspector, value: unknown): ReadYourWritesSettings {
  const { bookmarkSecret, ...numbers } = inspector.group<Required<ReadYourWritesOptions>>(
    "session",
    value,
    RULES.session,
  );
  return { ...numbers, bookmarkSecrets: readSecrets(inspector, bookmarkSecret) };
}

function readSecrets(inspector: Inspector, secret: unknown): readonly string[] {
  if (secret === undefined) return [];
  const list: readonly unknown[] = Array.isArray(secret) ? [...secret as unknown[]] : [secret];
  const areSecrets = list.every((one) => typeof one === "string" && one.length >= LEAST_SECRET);
  if (areSecrets && list.length >= 1 && list.length <= MAX_SECRETS) return list as string[];
  inspector.add(
    "session.bookmarkSecret",
    Array.isArray(secret) || typeof secret === "string" ? hideTexts(secret) : kindOf(secret),
    `a string of at least ${LEAST_SECRET} characters, or a list of 1 to ${MAX_SECRETS} of them`,
  );
  return [];
}
