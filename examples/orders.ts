/**
 * A small HTTP application that takes orders for items in stock. The examples for the platforms share it, and differ in
 * their connector, their store and the lifetime of their connections.
 *
 * The tables are in `orders.sql`.
 *
 * @module
 */

import { type Holdfast, isHoldfastError, QueryError } from "holdfast";
import { isAuthorized } from "./token.ts";

/** The maximum length of a request body, in characters. */
const MAX_BODY = 1_000;
/** A monitor has to learn of an outage soon, so `GET /health` gives up long before the other routes. */
const HEALTH_TIMEOUT_MS = 2_000;
/** SQLSTATE check_violation: the item is out of stock. */
const NONE_LEFT = "23514";
/** SQLSTATE foreign_key_violation: no such item. */
const UNKNOWN_ITEM = "23503";

/** A request handler of the Fetch API. */
export type Handler = (request: Request) => Promise<Response>;

interface Order {
  /** An idempotency key chosen by the sender, so that an order that is sent twice is placed once. */
  readonly key: string;
  readonly item: string;
}

/**
 * Creates the handler of `GET /health`, `GET /orders`, and `POST /orders` with `{ "key", "item" }`. All routes require
 * the bearer token. Wrap it in `sessionPerRequest` with a bookmark cookie, so that callers see the orders that they
 * have placed, even if the replicas lag.
 */
export function orders(db: Holdfast, token: string): Handler {
  return (request) => route(request, db, token);
}

async function route(request: Request, db: Holdfast, token: string): Promise<Response> {
  if (token === "" || !(await isAuthorized(request, token))) {
    const headers = { "www-authenticate": "Bearer" };
    return Response.json({ error: "Send the token: authorization: Bearer …" }, {
      status: 401,
      headers,
    });
  }
  try {
    const path = new URL(request.url).pathname.replace(/^\/api\//, "/");
    switch (`${request.method} ${path}`) {
      case "GET /health":
        return await health(db);
      case "GET /orders":
        return await list(db);
      case "POST /orders":
        return await place(db, await request.text());
      default:
        return Response.json({ error: "There are GET /health, GET and POST /orders" }, {
          status: 404,
        });
    }
  } catch (error) {
    return refusal(error);
  }
}

/** Checks that the primary, which writes need, is reachable. */
async function health(db: Holdfast): Promise<Response> {
  const { servedBy, elapsedMs } = await db.query("select 1", [], {
    readPreference: "primary",
    timeoutMs: HEALTH_TIMEOUT_MS,
  });
  return Response.json({ status: "ok", servedBy, elapsedMs });
}

async function list(db: Holdfast): Promise<Response> {
  const { rows, servedBy } = await db.query(
    "select key, item, placed_at from orders order by placed_at desc limit 100",
  );
  return Response.json({ orders: rows, servedBy });
}

/** Inserts the order and reduces the stock in one transaction, which is retried only if it certainly did not commit. */
async function place(db: Holdfast, body: string): Promise<Response> {
  const order = readOrder(body);
  if (order === undefined) {
    return Response.json({ error: 'Send { "key": "…", "item": "…" }' }, { status: 400 });
  }
  const outcome = await db.transaction(async (tx) => {
    const { rowsAffected } = await tx.query(
      "insert into orders (key, item) values ($1, $2) on conflict (key) do nothing",
      [order.key, order.item],
    );
    if (rowsAffected === 0) {
      // The same key with another item is no repeat.
      const { rows } = await tx.query("select item from orders where key = $1", [order.key]);
      return rows[0]?.["item"] === order.item ? "repeated" : "conflict";
    }
    await tx.query("update stock set remaining = remaining - 1 where item = $1", [order.item]);
    return "placed";
  }, { attempts: 3 });
  if (outcome === "conflict") {
    return Response.json({ error: "This key belongs to an order of another item" }, {
      status: 422,
    });
  }
  const placed = outcome === "placed";
  return Response.json({ placed }, { status: placed ? 201 : 200 });
}

function readOrder(body: string): Order | undefined {
  try {
    const { key, item } = JSON.parse(body.length > MAX_BODY ? "" : body) as Partial<Order>;
    return typeof key === "string" && typeof item === "string" ? { key, item } : undefined;
  } catch {
    return undefined;
  }
}

/** Maps an error to an HTTP response. Resending an order after a lost response is safe because of its key. */
function refusal(error: unknown): Response {
  if (error instanceof QueryError && error.sqlState === NONE_LEFT) {
    return Response.json({ error: "None left" }, { status: 409 });
  }
  if (error instanceof QueryError && error.sqlState === UNKNOWN_ITEM) {
    return Response.json({ error: "There is no such item" }, { status: 404 });
  }
  // Log the error for the operator. holdfast's messages contain no credentials.
  console.error(error instanceof Error ? `${error.name}: ${error.message}` : error);
  if (!isHoldfastError(error)) throw error;
  const { code, retryAfterMs = 1_000 } = error;
  if (error instanceof QueryError) {
    return Response.json({ error: "The database refused it: see the log", code }, { status: 500 });
  }
  return Response.json({ error: "Send it again, with the same key", code }, {
    status: 503,
    headers: { "retry-after": String(Math.ceil(retryAfterMs / 1_000)) },
  });
}
