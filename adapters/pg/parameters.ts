/**
 * Texts and values as they would be on the wire of `pg`.
 *
 * @module
 */

import type { BindConfig } from "pg";

const LONE_SURROGATE = /\p{Surrogate}/u;
const LONE_SURROGATES = /\p{Surrogate}/gu;

/** UTF-8 has no bytes for half of a letter: `pg` sends U+FFFD in its place. */
export function wellFormed(text: string): string {
  return LONE_SURROGATE.test(text) ? text.replace(LONE_SURROGATES, "\uFFFD") : text;
}

/** Texts, bytes and nulls. Bytes are copied, because the caller may change them before they are sent. */
export function parametersOf({ values, valueMapper }: BindConfig): readonly unknown[] {
  const given: readonly unknown[] = values ?? [];
  return Array.from(given, (one, i) => {
    const value: unknown = valueMapper === undefined ? one : valueMapper(one, i);
    if (value === null || value === undefined) return null;
    return value instanceof Uint8Array ? new Uint8Array(value) : wellFormed(value as string);
  });
}
