/** A Hono application for every runtime, which writes and then responds with each kind of body. It has no options. */

import { Hono } from "hono";
import { type Holdfast, sessionMiddleware } from "../../../../mod.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const LARGE = "x".repeat(300_000);

/** Queries only after the server has had to wait for the socket. The replica has no order. */
async function* chunks(db: Holdfast): AsyncGenerator<Uint8Array<ArrayBuffer>> {
  for (let n = 0; n < 4; n++) yield encode(" ".repeat(70_000));
  const { rows } = await db.query("select from orders limit 1");
  yield encode(rows.length > 0 ? "seen" : "missed");
}

function pulled(db: Holdfast, type?: "bytes"): Response {
  const source = chunks(db);
  const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
    const next = await source.next();
    if (next.done === true) controller.close();
    else controller.enqueue(next.value);
  };
  return new Response(new ReadableStream({ type, pull } as never, { highWaterMark: 0 }));
}

const Streams = ReadableStream as unknown as { from(source: unknown): ReadableStream };

const STREAMED: Readonly<Record<string, (db: Holdfast) => Response>> = {
  pull: (db) => pulled(db),
  bytes: (db) => pulled(db, "bytes"),
  generator: (db) => new Response(Streams.from(chunks(db))),
};
const WHOLE: Readonly<Record<string, () => Response>> = {
  text: () => new Response(LARGE),
  json: () => Response.json(LARGE.slice(2)),
  buffer: () => new Response(encode(LARGE)),
};

export function bodies(db: Holdfast): Hono {
  const write = () => db.query("insert into orders values (0)");
  const app = new Hono();
  for (const [name, make] of Object.entries(STREAMED)) {
    app.post(`/withSession/${name}`, () => db.withSession(() => write().then(() => make(db))));
  }
  app.use(sessionMiddleware(db));
  for (const [name, make] of Object.entries({ ...STREAMED, ...WHOLE })) {
    app.all(`/${name}`, async (c) => {
      if (c.req.method === "POST") await write();
      return make(db);
    });
  }
  app.post("/empty", (c) => write().then(() => c.body(null, 204)));
  app.post("/redirect", () => write().then(() => Response.redirect("https://shop.example/", 303)));
  return app;
}

/** What a visitor receives from that application. */
export async function receive(origin: string): Promise<Record<string, unknown>> {
  const send = async (method: string, name: string, cookie = "") => {
    const headers = { cookie, "accept-encoding": "identity" };
    const response = await fetch(`${origin}/${name}`, { method, headers, redirect: "manual" });
    return {
      status: response.status,
      text: (await response.text()).trim(),
      length: Number(response.headers.get("content-length")),
      cookie: response.headers.getSetCookie().map((one) => one.split(";")[0]).join(),
    };
  };
  const received: Record<string, unknown> = {};
  for (const name of Object.keys(STREAMED)) {
    const written = await send("POST", name);
    received[name] = {
      writer: written.text,
      nextRequest: (await send("GET", name, written.cookie)).text,
      otherVisitor: (await send("GET", name)).text,
      withSession: (await send("POST", `withSession/${name}`)).text,
    };
  }
  for (const name of Object.keys(WHOLE)) {
    const [read, written] = [await send("GET", name), await send("POST", name)];
    received[name] = [read, written].map(({ length, cookie }) => [length, cookie !== ""]);
  }
  for (const name of ["empty", "redirect"]) {
    const { status, cookie } = await send("POST", name);
    received[name] = [status, cookie !== ""];
  }
  return received;
}

const IN_SESSION = {
  writer: "seen",
  nextRequest: "seen",
  otherVisitor: "missed",
  withSession: "seen",
};
const WITH_LENGTH = [[LARGE.length, false], [LARGE.length, true]];

/** What {@link receive} returns while the replica is paused. */
export const RECEIVED: Readonly<Record<string, unknown>> = {
  pull: IN_SESSION,
  bytes: IN_SESSION,
  generator: IN_SESSION,
  text: WITH_LENGTH,
  json: WITH_LENGTH,
  buffer: WITH_LENGTH,
  empty: [204, true],
  redirect: [303, true],
};
