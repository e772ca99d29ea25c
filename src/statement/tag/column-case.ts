/**
 * The option `columnCase`: the columns that the keys of `sql.insert` and `sql.update` stand for.
 *
 * @module
 */

/** Returns the name of a key's column. */
export type ColumnOfKey = (key: string) => string;

/** The setting that the rendering of a statement reads. */
export interface ColumnSettings {
  /** `undefined`: a key is its column's name. */
  readonly columnOfKey: ColumnOfKey | undefined;
}

/**
 * The reverse of the transforms `camel`, `pascal` and `kebab`, so that a row that was read can be written. Therefore each
 * capital letter begins a word: `pointXY` is `point_x_y`.
 */
export function snakeCase(key: string): string {
  return key.replace(/[^a-z]/g, (char, at: number) => {
    if (char === "-") return "_";
    const lower = char.toLowerCase();
    return lower === char || at === 0 ? lower : `_${lower}`;
  });
}
