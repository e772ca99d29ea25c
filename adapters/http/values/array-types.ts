/**
 * Tells `holdfast/remote` which user-defined types of a result are arrays. It cannot ask the catalog itself, because its
 * token may be limited to a list of statements.
 *
 * @module
 */

import type { Result } from "../../../mod.ts";
import { isUserDefinedType } from "../../postgres/types/type-oids.ts";
import { typeQuery, UserDefinedTypes } from "../../postgres/types/user-defined-types.ts";
import { TYPED_FORMAT } from "../../value-formats/typed-format.ts";
import { lookUp, type RequestValues } from "./parameters.ts";

/** After a restore, an OID may belong to another type (the duration is our choice). */
const MAX_AGE_MS = 60_000;

/** Adds the field `arrays` to the results of a `typed` request that has user-defined types. */
export async function withArrayTypes(
  { api, session, values }: RequestValues,
  results: readonly Result<unknown>[],
): Promise<readonly Result<unknown>[]> {
  if (values !== TYPED_FORMAT) return results;
  const { catalog } = api;
  const types = results.flatMap(({ fields }) =>
    fields.map(({ type }) => type).filter(isUserDefinedType)
  );
  if (types.length === 0) return results;
  if (catalog.types === undefined || Date.now() - catalog.at > MAX_AGE_MS) {
    catalog.types = new UserDefinedTypes();
    catalog.at = Date.now();
  }
  const known = catalog.types;
  const missing = [...new Set(types)].filter((type) => known.isNew(type));
  if (missing.length > 0) {
    // The statement has succeeded, so the request must not fail. As in the driver, the values then stay strings.
    const found = await lookUp(api, session, typeQuery(missing)).catch(() => undefined);
    if (found !== undefined) known.learn(missing, found.rows);
  }
  return results.map((result) => {
    const arrays = result.fields.flatMap(({ type }) => {
      const { element, delimiter } = known.resolve(type);
      return isUserDefinedType(type) && element !== undefined ? [[type, delimiter] as const] : [];
    });
    return { ...result, arrays: Object.fromEntries(arrays) };
  });
}
