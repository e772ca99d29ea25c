/** A payment service for Workers, Bun and Deno. Each merchant is a tenant, and sees only its own payments. */

import { findHoldfastError, sessionMiddleware, sql, streamResponse } from "holdfast";
import { copyTo } from "holdfast/copy";
import { connect } from "holdfast/postgres";
import { type Context, Hono } from "hono";
import { bearerAuth } from "hono/bearer-auth";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";
import process from "node:process";
import { z } from "zod";

const db = connect(process.env.DATABASE_URL, {
  temporal: true,
  transform: "camelColumns",
  requireTenant: ["role", "app.merchant"],
  buffer: { windowMs: 5_000 }, // how long a call waits in an outage; Bun drops a request after 10 s
});

const Event = z.object({
  id: z.string(),
  amountCents: z.int(),
  note: z.string().optional(),
  details: z.record(z.string(), z.json()).optional(),
});
const Payment = Event.extend({
  id: z.int(),
  note: z.string().nullable(),
  createdAt: z.instanceof(Temporal.Instant),
});

const app = new Hono<{ Variables: { merchant: number } }>();

app.use(bodyLimit({ maxSize: 100_000 }));
app.use(bearerAuth({
  async verifyToken(token, c: Context) {
    const find = () =>
      db.sql`select id from merchants where token_hash = sha256(${token})`.maybeOne();
    const merchant = await db.withSession(find, { withoutTenant: true });
    c.set("merchant", merchant?.id);
    return merchant !== undefined;
  },
}));
app.use(sessionMiddleware(db, {
  role: "merchant",
  settings: (c) => ({ "app.merchant": c.get("merchant") }),
  comment: (c) => ({ traceparent: c.req.header("traceparent") }),
}));

// The payment provider delivers an event at least once.
app.post("/webhook", async (c) => {
  const { id, ...fields } = Event.parse(await c.req.json().catch(() => undefined));
  const payment = await db.transaction(async (tx) => {
    const row = await tx.sql`insert into payments ${sql.insert(fields)} returning *`
      .validate(Payment).one();
    tx.afterCommit(() => console.log("Send the receipt of payment", row.id));
    return row;
  }, { idempotencyKey: `${c.get("merchant")}:${id}`, request: fields });
  return c.json(payment, 201);
});

app.get("/payments", async (c) => {
  const [at, id] = c.req.query("after")?.split("_") ?? [];
  const { rows } = await db.sql`
    select * from payments ${at ? sql`where (created_at, id) > (${at}, ${id})` : sql.empty}
    order by created_at, id limit 20`.validate(Payment);
  const last = rows[19];
  return c.json({ payments: rows, after: last && `${last.createdAt.toString()}_${last.id}` });
});

app.get("/payments/:id", async (c) => {
  const found = await db.sql`select * from payments where id = ${c.req.param("id")}`
    .validate(Payment).maybeOne();
  return found ? c.json(found) : c.notFound();
});

app.get("/payments.csv", (c) => {
  const text =
    "copy (select id, amount_cents, created_at from payments order by id) to stdout csv header";
  const csv = copyTo(db, text, { signal: c.req.raw.signal });
  return streamResponse(csv, { headers: { "content-type": "text/csv" } });
});

app.onError((thrown, c) => {
  if (thrown instanceof HTTPException) return thrown.getResponse();
  const error = findHoldfastError(thrown);
  console.error(error ?? thrown);
  if (thrown instanceof z.ZodError || error?.invalidInput) return c.text("Invalid input", 400);
  if (error?.code === "KEY_REUSED") return c.text("Another event had this id", 409);
  return error?.retryLater ? c.text("Try again later", 503) : c.text("Internal error", 500);
});

export default app;
