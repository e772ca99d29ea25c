/**
 * Gives ORMs and query builders, which parse raw rows themselves, the parsers of the connector's option `types`.
 *
 * @module
 */

import type { Session } from "../../../mod.ts";
import { readArray } from "../postgres/types/arrays.ts";
import type { PgTypes } from "../postgres/types/pg-values.ts";
import type { CustomType } from "../postgres/types/type-map.ts";
import { delimiterOf, ELEMENT_TYPES } from "../postgres/types/type-oids.ts";
import { PARSERS } from "./pg-rows.ts";

/**
 * Returns the `types` of the first endpoint that has custom parsers, so that a value does not depend on the server
 * that answers.
 */
export function connectorTypes(session: Session): PgTypes | undefined {
  // This runs for each statement, and `session["~parts"]` is slow to create.
  for (
    const { connector: { types } } of session["~transferHost"].owner.client.endpoints.values()
  ) {
    if (types === undefined) continue;
    // The casts are safe: `neon()` takes the form of `pg`, and the other connectors that of postgres.js.
    if ("getTypeParser" in types) return types as PgTypes;
    const custom = Object.values(types) as Partial<CustomType>[];
    if (custom.length > 0) return asPgTypes(custom);
  }
  return undefined;
}

/** As in postgres.js, the last parser of a type wins, and also reads the type's arrays. */
function asPgTypes(custom: readonly Partial<CustomType>[]): PgTypes {
  const parsers = new Map(
    custom.flatMap(({ from = [], parse = String }) =>
      [from].flat().map((type) => [Number(type), parse] as const)
    ),
  );
  return {
    getTypeParser(type) {
      const element = ELEMENT_TYPES.get(type) ?? type, parse = parsers.get(element);
      const ofArray = parse && ((text: string) => readArray(text, parse, delimiterOf(element)));
      return parsers.get(type) ?? ofArray ?? PARSERS[type] ?? String;
    },
  };
}
