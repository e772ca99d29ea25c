/** Tests the service that runs at `SERVICE_URL`, with merchants that it adds to the database at `DATABASE_URL`. */

import { connect } from "holdfast/postgres";
import assert from "node:assert/strict";
import { test } from "node:test";

await using db = connect(process.env.DATABASE_URL);

/** Adds a merchant, and returns a function that sends its requests: a POST if there is a body. */
async function newMerchant() {
  const token = crypto.randomUUID();
  await db.sql`insert into merchants (token_hash) values (sha256(${token}))`;
  return (path: string, body?: unknown) =>
    fetch(new URL(path, process.env.SERVICE_URL), {
      headers: { authorization: `Bearer ${token}` },
      ...body !== undefined && { method: "POST", body: JSON.stringify(body) },
    });
}

await test("an unknown token is refused", async () => {
  const headers = { authorization: "Bearer unknown" };
  assert.equal(
    (await fetch(new URL("/payments", process.env.SERVICE_URL), { headers })).status,
    401,
  );
});

await test("an event that is delivered five times at once is one payment", async () => {
  const ask = await newMerchant();
  const event = { id: "evt_1", amountCents: 500, details: { card_brand: "visa" } };
  const deliver = async () => await (await ask("/webhook", event)).json();
  const answers = await Promise.all(Array.from({ length: 5 }, deliver));
  const { payments } = await (await ask("/payments")).json();
  assert.deepEqual(answers, Array(5).fill(payments[0]));
  assert.deepEqual([payments.length, payments[0].details], [1, event.details]);
  assert.equal((await ask("/webhook", { ...event, amountCents: 600 })).status, 409);
});

await test("bad input is answered with 400, and stores nothing", async () => {
  const ask = await newMerchant();
  const changes = [
    { id: "with a space" },
    { amountCents: undefined },
    { amountCents: -1 },
    { amountCents: 2 ** 40 },
    { note: "\0" },
    { note: "😀".slice(0, 1) },
    { note: "x".repeat(201) },
  ];
  for (const change of changes) {
    const response = await ask("/webhook", { id: "evt_1", amountCents: 1, ...change });
    assert.equal(response.status, 400, JSON.stringify(change));
  }
  for (const path of ["/payments/abc", "/payments?after=someday_1", "/payments?after=2026-01-01"]) {
    assert.equal((await ask(path)).status, 400, path);
  }
  assert.deepEqual(await (await ask("/payments")).json(), { payments: [] });
});

await test("the pages have each payment once, also of the same millisecond", async () => {
  const ask = await newMerchant();
  const ids: number[] = [];
  for (let n = 0; n < 45; n++) {
    ids.push((await (await ask("/webhook", { id: `evt_${n}`, amountCents: 1 })).json()).id);
  }
  await db.sql`
    update payments set created_at = timestamptz '2026-03-01' + id * interval '1 microsecond'
    where id = any(${ids})`;
  const seen: number[] = [];
  for (let path: string | undefined = "/payments"; path && seen.length <= 45;) {
    const page: { payments: { id: number }[]; after?: string } = await (await ask(path)).json();
    seen.push(...page.payments.map(({ id }) => id));
    path = page.after && `/payments?after=${page.after}`;
  }
  assert.deepEqual(seen, ids);
});

await test("a merchant sees and exports only its own payments, and has its own event ids", async () => {
  const [ann, bob] = [await newMerchant(), await newMerchant()];
  const ofAnn = await (await ann("/webhook", { id: "evt_1", amountCents: 100 })).json();
  const ofBob = await (await bob("/webhook", { id: "evt_1", amountCents: 200 })).json();
  assert.deepEqual(await (await ann(`/payments/${ofAnn.id}`)).json(), ofAnn);
  assert.equal((await bob(`/payments/${ofAnn.id}`)).status, 404);
  const csv = await (await bob("/payments.csv")).text();
  assert.match(csv, new RegExp(`^id,amount_cents,created_at\n${ofBob.id},200,.+\n$`));
});
