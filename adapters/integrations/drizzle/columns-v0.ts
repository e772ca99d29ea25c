/**
 * Replaces the decoders of Drizzle 0.x, which has no codecs: its decoders are methods of the columns.
 *
 * @module
 */

export type Decoder = (value: unknown, ...more: unknown[]) => unknown;

/** A selected column or expression. */
export interface Selected {
  readonly columnType?: string;
  readonly baseColumn?: Selected;
  readonly mapFromDriverValue?: Decoder;
  /** Of an expression. After `mapWith(column)` or in `max(column)` it is that column. */
  readonly decoder?: Selected;
  /** The expression of an alias. */
  readonly sql?: Selected;
}

/** Returns a field that has another decoder, or the same field. It must not change the application's object. */
export type ReplaceDecoder = (field: Selected) => Selected;

/** The tables for relational queries, by name. */
export type TablesV0 = Readonly<Record<string, { columns: object; readonly relations: object }>>;

/** An object that inherits all other members from the field. */
export function withMember<Name extends keyof Selected>(
  field: Selected,
  name: Name,
  value: Selected[Name],
): Selected {
  return value === field[name] ? field : Object.create(field, { [name]: { value } }) as Selected;
}

export function mapValues<T>(object: object, map: (value: T, key: string) => unknown): object {
  return Object.fromEntries(
    Object.entries(object).map(([key, value]) => [key, map(value as T, key)]),
  );
}

/** Replaces the columns in `tables`, which Drizzle has built for one database object. */
export function replaceInTables(tables: TablesV0, replace: ReplaceDecoder): void {
  for (const table of Object.values(tables)) table.columns = mapValues(table.columns, replace);
}

/** Replaces the fields in the arguments of `prepareQuery`, of which the second is the selection. */
export function replaceInSelection(
  [query, selection, ...more]: readonly unknown[],
  replace: ReplaceDecoder,
): readonly unknown[] {
  const selected = selection as readonly { readonly field: Selected }[] | undefined;
  return [query, selected?.map((one) => ({ ...one, field: replace(one.field) })), ...more];
}
