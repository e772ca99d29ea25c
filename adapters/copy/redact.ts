/**
 * Keeps the data of a COPY out of its error, as parameters are kept out of a query's.
 *
 * @module
 */

import type { ServerFields } from "../postgres/protocol/error-fields.ts";

const QUOTED = /["«»][^]*["«»]/;
/** `bad_copy_file_format` quotes only the names of columns. */
const DATA_EXCEPTION = /^22(?!P04)/;

/** The line and the column stay in `where`. What follows them is data, which may have any number of lines. */
export function withoutData(fields: ServerFields): ServerFields {
  const { code = "", message, detail, where } = fields;
  const place = where?.match(/^COPY [^:\n]*/m)?.[0];
  const quotesData = DATA_EXCEPTION.test(code);
  return {
    ...fields,
    ...(place !== undefined && { where: place }),
    ...(quotesData && message !== undefined && { message: message.replace(QUOTED, '"..."') }),
    ...(quotesData && detail !== undefined && { detail: detail.replace(QUOTED, '"..."') }),
  };
}
