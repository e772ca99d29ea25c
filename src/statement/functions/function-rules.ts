/**
 * The effect of a function call: the caller's own list decides first, then the built-in tables.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { effectOf } from "./effects.ts";
import type { Finding } from "../finding.ts";

/**
 * The functions in a caller's list: the last part of the name → the schemas given with it, or `undefined` for
 * any schema.
 */
export type Listed = ReadonlyMap<string, readonly (string | undefined)[]>;

/** The empty list. */
export const NONE: Listed = new Map();

/** Cached lists. Each is read once for the lifetime of its array, and later changes to the array have no effect. */
const READ = new WeakMap<readonly string[], Listed>();

/** Reads a list of names such as `place_order`, `audit.note` or `"Audit"."Note"`. */
export function readList(names: readonly string[] | undefined): Listed {
  if (!names || names.length === 0) return NONE;
  const known = READ.get(names);
  if (known) return known;
  const listed = new Map<string, readonly (string | undefined)[]>();
  for (const name of names) {
    const parts = name.replaceAll(/["`\s]|\(.*$/g, "").toLowerCase().split(".");
    const last = parts.pop() ?? "";
    listed.set(last, [...listed.get(last) ?? [], parts.pop()]);
  }
  READ.set(names, listed);
  return listed;
}

/**
 * Whether a call may be one of the listed functions. An unqualified call may be `audit.note`, because the
 * search path decides and is not known here.
 */
export function isListed(listed: Listed, name: string, schema: string | undefined): boolean {
  const schemas = listed.get(name.toLowerCase()) ?? [];
  return schemas.some((one) =>
    one === undefined || schema === undefined || one === schema.toLowerCase()
  );
}

/** The side effect of a call; `undefined`: none is known. */
export function findEffect(
  name: string,
  schema: string | undefined,
  dialect: Dialect,
  writing: Listed,
): Finding | undefined {
  if (isListed(writing, name, schema)) {
    const because = `calls ${name}(), listed as writing`;
    return { intent: "write", leavesState: false, because, callsUnknown: true };
  }
  const effect = effectOf(name, dialect);
  if (!effect) return undefined;
  return { ...effect, because: `calls ${name}(), which ${effect.because}` };
}
