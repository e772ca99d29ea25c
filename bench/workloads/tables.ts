/**
 * The tables of the workloads. Every value follows from its row's key, so that a caller can check it.
 *
 * @module
 */

/** The number of rows in `products` and in `stock`. Keys start at 1. */
export const PRODUCTS = 10_000;
/** The number of rows in `articles`. Keys start at 1. */
export const ARTICLES = 1_000;

/** A row of `products` without its image: ten columns of nine types. */
export interface Product {
  readonly id: number;
  readonly name: string;
  readonly sold: number;
  readonly price: string;
  readonly added: Date;
  readonly listed: boolean;
  readonly details: { readonly rank: number };
  readonly code: string;
  readonly weight: number;
  readonly tags: readonly string[];
}

export const PRODUCT_COLUMNS: readonly (keyof Product)[] = [
  "id",
  "name",
  "sold",
  "price",
  "added",
  "listed",
  "details",
  "code",
  "weight",
  "tags",
];

export const IMAGE_BYTES = 2_000;
export const BODY_CHARS = 20_000;
const EPOCH = "2026-01-01T00:00:00.123Z";
const EPOCH_MS = Date.parse(EPOCH);

/** The SQL that creates and fills the tables. Long texts are stored uncompressed, to minimise the server's time. */
export function tablesSql(isLogged: boolean): string {
  const create = isLogged ? "create table" : "create unlogged table";
  return `
    ${create} products (id int primary key, name text, sold int, price numeric, added timestamptz,
      listed bool, details jsonb, code uuid, weight float8, tags text[], image bytea);
    insert into products select id, 'product ' || id, 3 * id, id + 0.99,
      timestamptz '${EPOCH}' + id * interval '1 s', id % 2 = 0,
      jsonb_build_object('rank', id, 'note', 'note ' || id), md5(id::text)::uuid, id / 7::float8,
      array['new', 'on sale', id::text], decode(repeat(lpad(to_hex(id % 256), 2, '0'), ${IMAGE_BYTES}), 'hex')
      from generate_series(1, ${PRODUCTS}) id;
    ${create} articles (id int primary key, body text, comments jsonb, readers int[], words text[]);
    alter table articles alter body set storage external;
    insert into articles select id,
      rpad(id::text, ${BODY_CHARS}, case id % 2 when 0 then ' Plain words only.' else ' A naïve sentence.' end),
      (select jsonb_agg(jsonb_build_object('author', id + n, 'text', 'comment ' || n, 'votes', array[n, 1]))
        from generate_series(0, 9) n),
      array(select id + n from generate_series(0, 49) n),
      array(select 'word ' || id + n from generate_series(0, 9) n)
      from generate_series(1, ${ARTICLES}) id;
    ${create} stock (id int primary key, units int) with (fillfactor = 70);
    insert into stock select id, 0 from products;
    ${create} visits (product int, source text, seen timestamptz default now())`;
}

/** Returns a random start for a range of `count` consecutive keys. */
export function firstKey(count: number = 1, keys: number = PRODUCTS): number {
  return 1 + Math.floor(Math.random() * (keys - count + 1));
}

/** Whether a row has the values expected for the key `id`. */
export type IsRight<R> = (row: R, id: number) => boolean;

/** Checks the row count and one random row. Checking every row would add to the time measured for the driver. */
export function checkRows<R>(
  rows: readonly unknown[],
  first: number,
  count: number,
  isRight: IsRight<R>,
): void {
  checkCount(rows.length, count);
  const at = Math.floor(Math.random() * count);
  if (!isRight(rows[at] as R, first + at)) throw new Error(`Row ${first + at} has a wrong value`);
}

export function checkCount(found: number | null | undefined, expected: number): void {
  if (found !== expected) throw new Error(`Expected ${expected} rows, got ${found}`);
}

export const hasKey: IsRight<Product> = (row, id) => row.id === id;

export const hasName: IsRight<Product> = (row, id) => row.id === id && row.name === `product ${id}`;

export const hasNumbers: IsRight<Product> = (row, id) =>
  row.sold === 3 * id && row.weight === id / 7 && row.added.getTime() === EPOCH_MS + 1_000 * id;

export const isProduct: IsRight<Product> = (row, id) =>
  hasName(row, id) && hasNumbers(row, id) && row.price === `${id}.99` &&
  row.listed === (id % 2 === 0) &&
  row.details.rank === id && row.code.length === 36 && row.tags[2] === `${id}`;
