/**
 * Redacts row data from the errors of a COPY, just as parameters are kept out of query errors.
 *
 * @module
 */

import type { ServerFields } from "../../shared/postgres/protocol/error-fields.ts";

/** From the first quotation mark to the last, since a value may contain them. A type or an expected token may precede. */
const QUOTED =
  /^((?:invalid input value for enum [^:]*:|Expected .*?but found)?[^"«»]*)["«»][^]*["«»]/;
/** The details of a malformed array that quote only its punctuation. */
const ONLY_PUNCTUATION = /^[^"]*"[{}[\]=,\\]"[^"]*$/;
/** SQLSTATEs whose messages quote data: class 22, except those that name encodings, columns or a sequence. */
const DATA_EXCEPTION = /^22(?!P04|P05|021|00H)/;

/** Removes quoted values from the message and the detail, and truncates `where` after the line number and column. */
export function withoutData(fields: ServerFields): ServerFields {
  const { code = "", message, detail, where, position } = fields;
  // Japanese and Korean begin with the table.
  const location = where?.match(/^(?:COPY |\S+(?:のCOPY| 복사))[^:\n]*/m)?.[0];
  // An error with a position is about the statement's own text.
  const quotesData = DATA_EXCEPTION.test(code) && position === undefined;
  const hidden = (text: string): string => text.replace(QUOTED, '$1"..."');
  return {
    ...fields,
    ...(location !== undefined && { where: location }),
    ...(quotesData && message !== undefined && { message: hidden(message) }),
    ...(quotesData && detail !== undefined && !ONLY_PUNCTUATION.test(detail) &&
      { detail: hidden(detail) }),
  };
}
