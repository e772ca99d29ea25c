/**
 * One process among several behind one pooler: mixed statements, transactions and batches, each of which changes rows of
 * its own. Says on its last line what was wrong, and how often it changed what.
 */

import process from "node:process";
import { createHoldfast } from "../../../../mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";

const [url = "", own = "0", transactions = "yes"] = process.argv.slice(2);
const SLOTS = 8;
const CALLS = 120;

/** Mulberry32: the same calls each time. */
let state = Number(own) + 1;
function draw(below: number): number {
  state = (state + 0x6d2b79f5) | 0;
  let t = Math.imul(state ^ (state >>> 15), 1 | state);
  t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
  return ((t ^ (t >>> 14)) >>> 0) % below;
}

const db = createHoldfast({
  endpoints: [{ id: "pooled", role: "primary", connector: postgres(url) }],
  pool: { max: 4 },
});
const wrong: string[] = [];
const added = Array.from({ length: SLOTS }, () => 0);

const ADD = "update tally set n = n + $1, by = $2 where process = $3 and slot = $4";
const READS = Array.from(
  { length: SLOTS },
  (_, slot) =>
    `select process, slot, ${slot} as asked from tally where process = $1 and slot = ${slot}`,
);

async function read(query: typeof db.query, slot: number): Promise<void> {
  const { rows } = await query(READS[slot] ?? "", [Number(own)]);
  const said = JSON.stringify(rows);
  const right = JSON.stringify([{ process: Number(own), slot, asked: slot }]);
  if (said !== right) wrong.push(`${said} is no answer to slot ${slot}`);
}

async function call(): Promise<void> {
  const slot = draw(SLOTS);
  const n = 1 + draw(9);
  const add = [n, own, Number(own), slot];
  const kind = draw(transactions === "yes" ? 5 : 3);
  if (kind === 0) await read(db.query.bind(db), slot);
  else if (kind === 1) {
    const { rowsAffected } = await db.query(ADD, add);
    if (rowsAffected !== 1) wrong.push(`${rowsAffected} rows for one`);
  } else if (kind === 2) {
    // A text that is new each time.
    const { rows } = await db.query(`select $1::text as t, ${draw(1e6)} as n, '${own}' as own`, [
      "x",
    ]);
    if (rows[0]?.["own"] !== own) wrong.push(`${JSON.stringify(rows)} is somebody else's`);
    await db.query(ADD, add);
  } else if (kind === 3) {
    await db.transaction(async (tx) => {
      await tx.query(ADD, add);
      await read(tx.query.bind(tx), slot);
    });
  } else await db.batch([{ text: ADD, params: add }, { text: READS[slot] ?? "", params: [own] }]);
  if (kind !== 0) added[slot] = (added[slot] ?? 0) + n;
}

const calls = Array.from({ length: 6 }, async () => {
  for (let i = 0; i < CALLS / 6; i++) {
    await call().catch((error: unknown) => wrong.push(String(error)));
  }
});
await Promise.all(calls);
await db.close();
console.log(JSON.stringify({ wrong, added }));
