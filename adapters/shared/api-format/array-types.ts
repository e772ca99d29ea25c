/**
 * Tells `holdfast/remote` which user-defined types of a result are arrays. It cannot ask the catalog itself, because its
 * token may be limited to a list of statements.
 *
 * @module
 */

import type { RawRow, Result } from "../../../src/model/result.ts";
import { isUserDefinedType } from "../postgres/types/type-oids.ts";
import { typeQuery, UserDefinedTypes } from "../postgres/types/user-defined-types.ts";
import { epochMs } from "../runtimes/prerender.ts";

/** After a restore, an OID may belong to another type (the duration is our choice). */
const MAX_AGE_MS = 60_000;

/** The user-defined types that an HTTP API has looked up. */
export class ArrayCatalog {
  #known = new UserDefinedTypes();
  #since = 0;

  /** Adds the field `arrays` to the results, if any has a user-defined type. */
  async describe(
    results: readonly Result<unknown>[],
    lookUp: (query: string) => Promise<Result<RawRow>>,
  ): Promise<readonly Result<unknown>[]> {
    const types = results.flatMap(ownTypesOf);
    if (types.length === 0) return results;
    if (epochMs() - this.#since > MAX_AGE_MS) {
      this.#known = new UserDefinedTypes();
      this.#since = epochMs();
    }
    const known = this.#known;
    const missing = [...new Set(types)].filter((type) => known.isNew(type));
    if (missing.length > 0) {
      // The statement has succeeded, so the request must not fail. As in the driver, the values then stay strings.
      const found = await lookUp(typeQuery(missing)).catch(() => undefined);
      if (found !== undefined) known.learn(missing, found.rows);
    }
    return results.map((result) => {
      const arrays = ownTypesOf(result).flatMap((type) => {
        const { element, delimiter } = known.resolve(type);
        return element === undefined ? [] : [[type, delimiter] as const];
      });
      return { ...result, arrays: Object.fromEntries(arrays) };
    });
  }
}

function ownTypesOf({ fields }: Result<unknown>): number[] {
  return fields.map(({ type }) => type).filter(isUserDefinedType);
}
