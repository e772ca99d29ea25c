/**
 * `examples/payments/src/service.ts` on postgres.js 4, to compare their lengths. It passes the same tests on Bun. It has
 * no comments for tracing, does not wait in an outage, and would need a client for each request in a Worker.
 */

import { type Context, Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";
import process from "node:process";
import { Readable } from "node:stream";
import postgres from "postgres-4";
import { z } from "zod";

const parse = (text: string) => Temporal.Instant.from(text);
const sql = postgres(process.env.DATABASE_URL!, {
  types: { instant: { to: 1184, from: [1184], parse, serialize: String } },
  transform: { ...postgres.camel, json: false },
});

const Text = z.string().refine((text) => text.isWellFormed());
const Event = z.object({
  id: z.string().regex(/^[!-~]{1,200}$/),
  amountCents: z.int(),
  note: Text.optional(),
  details: z.record(z.string(), z.json()).optional(),
});
const Payment = Event.extend({
  id: z.int(),
  note: z.string().nullable(),
  createdAt: z.instanceof(Temporal.Instant),
});
// A row that does not fit is no fault of the caller.
const paymentsOf = (rows: unknown) => Payment.array().safeParse(rows).data ?? fail(500);

function fail(status: 409 | 500): never {
  throw new HTTPException(status);
}

async function asMerchant<T>(c: Context, work: (tx: postgres.TransactionSql) => Promise<T>) {
  return await sql.begin(async (tx) => {
    await tx`select set_config('role', 'merchant', true),
      set_config('app.merchant', ${String(c.get("merchant"))}, true)`;
    return await work(tx);
  }) as T;
}

const app = new Hono<{ Variables: { merchant: number } }>();

app.use(bodyLimit({ maxSize: 100_000 }));
app.use(bearerAuth({
  async verifyToken(token, c: Context) {
    const [merchant] = await sql`select id from merchants where token_hash = sha256(${token})`;
    c.set("merchant", merchant?.id);
    return merchant !== undefined;
  },
}));

app.post("/webhook", async (c) => {
  const { id, ...fields } = Event.parse(await c.req.json().catch(() => undefined));
  const key = `${c.get("merchant")}:${id}`, request = sql.json(fields);
  const { rows, isNew } = await asMerchant(c, async (tx) => {
    const added = await tx`insert into events values (${key}, ${request}) on conflict do nothing`;
    if (added.count === 0) {
      const rows = await tx`select p.* from events e join payments p on p.id = e.payment_id
        where key = ${key} and request = ${request}`;
      return { rows: rows.length > 0 ? paymentsOf(rows) : fail(409), isNew: false };
    }
    const rows = paymentsOf(await tx`insert into payments ${sql(fields)} returning *`);
    await tx`update events set payment_id = ${rows[0]!.id} where key = ${key}`;
    return { rows, isNew: true };
  });
  if (isNew) console.log("Send the receipt of payment", rows[0]!.id);
  return c.json(rows[0], 201);
});

app.get("/payments", async (c) => {
  const [at, id = ""] = c.req.query("after")?.split("_") ?? [];
  const after = at ? sql`where (created_at, id) > (${at}, ${id})` : sql``;
  const rows = paymentsOf(
    await asMerchant(
      c,
      (tx) => tx`select * from payments ${after} order by created_at, id limit 20`,
    ),
  );
  const last = rows[19];
  return c.json({ payments: rows, after: last && `${last.createdAt.toString()}_${last.id}` });
});

app.get("/payments/:id", async (c) => {
  const id = c.req.param("id");
  const [found] = paymentsOf(
    await asMerchant(c, (tx) => tx`select * from payments where id = ${id}`),
  );
  return found ? c.json(found) : c.notFound();
});

app.get("/payments.csv", (c) => {
  const { readable, writable } = new TransformStream<Uint8Array>();
  const response = Promise.withResolvers<Response>();
  void asMerchant(c, async (tx) => {
    const csv = await tx`copy (select id, amount_cents, created_at from payments order by id)
      to stdout csv header`.readable();
    response.resolve(new Response(readable, { headers: { "content-type": "text/csv" } }));
    await Readable.toWeb(csv).pipeTo(writable, { signal: c.req.raw.signal });
  }).catch(response.reject);
  return response.promise;
});

app.onError((thrown, c) => {
  if (thrown instanceof HTTPException) return thrown.getResponse();
  console.error(thrown);
  const { code = "" } = thrown as { code?: string };
  const isInput = thrown instanceof z.ZodError || /^(?:22|23502|23514)/.test(code);
  if (isInput) return c.text("Invalid input", 400);
  const isOutage = /^(?:ECONN|CONNECT|57P0|08)/.test(code);
  return isOutage ? c.text("Try again later", 503) : c.text("Internal error", 500);
});

export default app;
