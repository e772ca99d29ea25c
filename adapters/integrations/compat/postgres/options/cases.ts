/**
 * `postgres.camel` and its relatives: transforms between snake case and another case.
 *
 * @module
 */

import {
  readTransform,
  type TransformColumn,
} from "../../../../shared/postgres/types/transform.ts";

/** Converts a name. */
export type Rename = (name: string) => string;
/** Converts the columns of results, and the keys in their JSON values. */
export interface ForResults {
  /** Renames the columns. */
  readonly column: { readonly from: Rename };
  /** Renames the keys in JSON. */
  readonly value: { readonly from: (value: unknown, column: TransformColumn) => unknown };
}
/** Converts the names that `sql(…)` is given. */
export interface ForNames {
  /** Renames the columns. */
  readonly column: { readonly to: Rename };
}

function caseOf(name: "camel" | "pascal" | "kebab", title: string, to: Rename): object {
  const { column: from, value: ofJson } = readTransform(name, []) ?? {};
  const value = { from: ofJson };
  // In postgres.js `toCamel` and `camel` share their `column`, so `toCamel` converts names too.
  const column = { from, to };
  return {
    [name]: { column, value },
    [`to${title}`]: Object.assign((text: string) => from?.(text), { column, value }),
    [`from${title}`]: Object.assign((text: string) => to(text), { column: { to } }),
  };
}

export const CASES: object = {
  ...caseOf("camel", "Camel", (name) => name.replace(/[A-Z]/g, "_$&").toLowerCase()),
  ...caseOf("pascal", "Pascal", (name) => name.replace(/(?!^)[A-Z]/g, "_$&").toLowerCase()),
  ...caseOf("kebab", "Kebab", (name) => name.replaceAll("-", "_")),
};
