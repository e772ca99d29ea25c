/** Runs the cases in requests and in a Durable Object, and those in which a request ends before its work. */

import { DurableObject, env as bindings } from "cloudflare:workers";
import { type Case, CASES, createApplication, SLOW, type Urls } from "./lifetimes.ts";
import { Watcher } from "./watcher.ts";

const env = bindings as unknown as {
  readonly URLS: Urls;
  readonly Room: { getByName(name: string): Room };
};
const application = createApplication(env.URLS);
const watcher = new Watcher();
const NO_TIMEOUT = { timeoutMs: 2 ** 31 - 1 };

/** Each starts work that would never end, and resolves when a server has its statement. */
const ABANDONED: Record<string, Case> = {
  "statement of a pool": ({ pool }, watch) => whenRunning((text) => pool.query(text, [watch({})])),
  "transaction of a pool": async ({ pool }, watch) => {
    await watch(await pool.connect()).query("begin; select 1");
  },
  "statement": ({ db }, watch) => whenRunning((text) => db.query(text, [watch({})], NO_TIMEOUT)),
  "transaction": ({ db }, watch) =>
    whenRunning((text) => db.transaction((tx) => watch(tx).query(text, [watch({})]), NO_TIMEOUT)),
  "stream": ({ db }, watch) =>
    whenRunning((text) => watch(db.stream(text, [watch({})], NO_TIMEOUT)).next()),
  "reservation": async ({ db }, watch) => {
    await watch(await db.reserve()).query("select pg_advisory_lock_shared(2)");
  },
  "subscription": async ({ db }, watch) => watch(await db.listen("news", watch(() => {}))),
};

async function whenRunning(start: (text: string) => Promise<unknown>): Promise<void> {
  const text = `${SLOW} -- ${crypto.randomUUID()}`;
  void start(text);
  for (;;) {
    for (const readPreference of ["primary", "secondary"] as const) {
      const { rows } = await application.db.query(
        "select from pg_stat_activity where query = $1",
        [text],
        { readPreference },
      );
      if (rows.length > 0) return;
    }
  }
}

export class Room extends DurableObject {
  async play(name: string): Promise<void> {
    await CASES[name]?.(application, watcher.of(`${name}, in an object`));
  }
}

async function answer(action: string, name: string): Promise<unknown> {
  const { db } = application;
  if (action === "names") return { cases: Object.keys(CASES), abandoned: Object.keys(ABANDONED) };
  if (action === "object") return await env.Room.getByName("room").play(name);
  if (action === "request") return void await CASES[name]?.(application, watcher.of(name));
  if (action === "abandon") {
    return void await ABANDONED[name]?.(application, watcher.of(`${name}, abandoned`));
  }
  // A holdfast client finds its ended requests at a later call. Equal clients of pg or of a tag share another one.
  await db.query("select 1");
  for (const later of ["client of pg, ended", "statement of postgres(), ended", "neon(), failed"]) {
    await CASES[later]?.(application, (thing) => thing);
  }
  (globalThis as { gc?: () => void }).gc?.();
  const { running, endpoints } = db.stats();
  const inFlight = endpoints.reduce((sum, one) => sum + one.inFlight, 0);
  return { reachable: watcher.reachable(), running, inFlight };
}

export default {
  async fetch(request: Request): Promise<Response> {
    const [, action = "", name = ""] = decodeURI(new URL(request.url).pathname).split("/");
    return Response.json(await answer(action, name).catch(String) ?? "done");
  },
};
