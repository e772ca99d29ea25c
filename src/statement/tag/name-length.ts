/**
 * The length of a name in PostgreSQL. The server cuts a longer one (`NAMEDATALEN`), which may then be that of another
 * column, schema or channel.
 *
 * @module
 */

export const MAX_NAME_BYTES = 63;

/** Whether the server keeps all of it, in UTF-8. */
export function fitsAsName(name: string): boolean {
  let bytes = 0;
  for (const char of name) {
    const code = char.codePointAt(0) ?? 0;
    bytes += code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
  }
  return bytes <= MAX_NAME_BYTES;
}
