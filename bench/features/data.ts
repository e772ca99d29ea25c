/**
 * The tables and the inputs of the `features` benchmark.
 *
 * @module
 */

/** A row to insert into `entries`. */
export interface Entry {
  readonly id: number;
  readonly name: string;
  readonly active: boolean;
  readonly at: Date;
}

export const ENTRY_COLUMNS: readonly (keyof Entry)[] = ["id", "name", "active", "at"];

export const ITEMS_UP_TO = "select id, name, price, active, at from items where id <=";
export const READ_ITEMS: string = `${ITEMS_UP_TO} $1`;

/** The numbers of elements of the stored JSON documents, which are also their keys. */
export const DOCUMENT_SIZES: readonly number[] = [1, 2_000, 20_000];
/** 2⁵³ + 1, the first integer that a JavaScript number cannot hold. */
const LARGE_INTEGER = "9007199254740993";

export function listOf<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index));
}

/** Makes each input once, so that making it is not measured. */
export function oncePerSize<T>(make: (size: number) => T): (size: number) => T {
  const made = new Map<number, T>();
  return (size) => made.getOrInsertComputed(size, make);
}

const START_MS = Date.UTC(2026, 0, 1);

export const entriesOf: (size: number) => Entry[] = oncePerSize((size) =>
  listOf(size, (id) => ({
    id,
    name: `name ${id}`,
    active: id % 2 === 0,
    at: new Date(START_MS + 1_000 * id),
  }))
);

export const documentOf: (size: number) => object = oncePerSize((size) => ({
  items: listOf(size, (id) => ({ id, name: `name ${id}`, price: id / 8, tags: ["a", "b"] })),
}));

function wideColumn(index: number): string {
  const kinds = [`id + ${index}`, "'v' || id", "id * 1000003::int8", "id % 3 = 0", "id / 7.0"];
  return `${kinds[index % kinds.length]} as c${index}`;
}

/** The SQL that creates and fills the tables. */
export function featureTablesSql(): string {
  const documents = DOCUMENT_SIZES.map((size) =>
    `(${size}, '${JSON.stringify(documentOf(size))}')`
  );
  return `
    create unlogged table items as select id, 'name ' || id as name, id / 8::float8 as price,
      id % 2 = 0 as active, timestamptz '2026-01-01 00:00:00.123456Z' - id * interval '1 h' as at
      from generate_series(1, 50000) id;
    create unlogged table wide as select id, ${listOf(99, wideColumn).join(", ")}
      from generate_series(1, 1000) id;
    create unlogged table lists as select id,
      array(select id + n from generate_series(1, 20) n) as numbers,
      array(select 'tag ' || id + n from generate_series(1, 20) n) as tags
      from generate_series(1, 2000) id;
    alter table items add primary key (id);
    alter table wide add primary key (id);
    alter table lists add primary key (id);
    create unlogged table documents (id int, body json);
    insert into documents values ${documents.join(", ")};
    create unlogged table documents_with_large_ids as select id, json_build_object('items',
      (select json_agg(json_build_object('id', ${LARGE_INTEGER} + n, 'name', 'name ' || n))
        from generate_series(0, id - 1) n)) as body
      from documents;
    create unlogged table entries (id int, name text, active bool, at timestamptz);
    create unlogged table request_keys (key text primary key);
    analyze items, wide, lists`;
}
