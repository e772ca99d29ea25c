/** Reads one large result in every way, and compares the values once the socket's chunks are reused or freed. */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import process from "node:process";
import { inspect } from "node:util";
import { copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";

const ROWS = 2_000;
const TEXT = `select id, id / 8::float8 as share, id % 2 = 0 as even, repeat('é' || id, 99) as body,
  repeat(id::text, 500)::bytea as image from generate_series(1, ${ROWS}) id`;
const expected = Array.from({ length: ROWS }, (_, i) => i + 1).map((id) => ({
  id,
  share: id / 8,
  even: id % 2 === 0,
  body: `é${id}`.repeat(99),
  image: Buffer.from(`${id}`.repeat(500)),
}));

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const db = connect(process.argv[2]!, { pool: { max: 1 } });
const copied = await collect(copyTo(db, `copy (select body from (${TEXT}) t) to stdout`));
const results: (readonly unknown[])[] = [];
for (let run = 0; run < 4; run++) {
  results.push((await db.query(TEXT)).rows, await collect(db.stream(TEXT)));
}
await db.close();

for (const rows of results) {
  assert.deepEqual(rows, expected);
  assert.equal(inspect(rows.at(-1)), inspect(expected.at(-1)));
}
assert.equal(Buffer.concat(copied).toString(), expected.map(({ body }) => `${body}\n`).join(""));
console.log("done");
