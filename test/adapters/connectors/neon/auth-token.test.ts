/** Each call is sent with the credentials of its own caller. */

import { AsyncLocalStorage } from "node:async_hooks";
import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon, type NeonOptions } from "../../../../adapters/connectors/neon/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const USERS = ["ann", "bob", "cy", "di"];
const request = new AsyncLocalStorage<string>();
const asEach = <T>(work: () => Promise<T>): Promise<T[]> =>
  Promise.all(USERS.map((user) => request.run(user, work)));

function authToken(): string {
  if (request.getStore() === "throws") throw new Error("not signed in");
  return request.getStore() as string;
}

describe.skipIf(missing)(`authToken ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  let replica: Double;
  let tokens: (string | undefined)[];
  /** Replaces the response to the first statement of each user. */
  let fault: (() => Promise<Response>) | undefined;
  let faulted: Set<string>;

  /** Checks the token as Neon's proxy does, and puts its user in place of `WHO`. */
  function proxy(url: string, init: RequestInit): Promise<Response> {
    const user = new Headers(init.headers).get("authorization")?.slice("Bearer ".length);
    const body = init.body as string;
    tokens.push(user);
    if (user === undefined || user === "expired") {
      const message = user ? "JWT token has expired" : "missing authentication credentials";
      return Promise.resolve(Response.json({ message }, { status: 400 }));
    }
    if (user === "forged") return Promise.resolve(new Response("", { status: 401 }));
    if (fault && body.includes("WHO") && !faulted.has(user) && faulted.add(user)) return fault();
    return fetch(url, { ...init, body: body.replaceAll("WHO", user) });
  }

  function open(more: Partial<HoldfastOptions> = {}, own: Partial<NeonOptions> = {}): Holdfast {
    const endpoints = Object.entries({ copy: replica, main: double }).map(([id, one]) => ({
      id,
      connector: neon({ ...one.options(), authToken, fetch: proxy, ...own }),
    }));
    return createHoldfast({ endpoints, alerts: false, pool: { min: 0, max: 1 }, ...more });
  }

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    double = await startDouble(cluster.primary.port);
    replica = await startDouble(cluster.replicas[0]?.port ?? 0);
    const endpoints = [{ id: "main", connector: neon(double.options()) }];
    await using db = createHoldfast({ endpoints });
    await db.query(`create table notes (caller text, who text);
      create procedure echo(inout who text) language sql as 'select who'`);
    await db.tokens.prepare();
  });
  beforeEach(() => {
    [tokens, fault, faulted, double.sockets] = [[], undefined, new Set(), 0];
  });
  afterAll(async () => {
    await double?.close();
    await replica?.close();
    await cluster?.stop();
  });

  const READ = "select 'WHO' as who";
  const note = (): string => `insert into notes values ('${authToken()}', 'WHO')`;
  const noted = (db: Holdfast) =>
    db.query("delete from notes where caller = ? returning who", [authToken()]);
  const OWN = USERS.map((who) => ({ rows: [{ who }] }));

  test.each<[string, (db: Holdfast) => Promise<unknown>]>([
    ["a query", (db) => db.query(READ)],
    ["a batch", async (db) => (await db.batch([{ text: READ }]))[0]],
    ["CALL", (db) => db.query("call echo('WHO')")],
    ["DO", (db) => db.query(`do $$ begin ${note()}; end $$`).then(() => noted(db))],
    ["a script", (db) => db.query(`select ';'; ${READ};`)],
    ["a script in a block", (db) => db.query(`begin; ${note()}; commit`).then(() => noted(db))],
    ["a session with settings", (db) => db.session({ settings: { "a.b": 1 } }).query(READ)],
    [
      "an exactly-once write",
      (db) => db.query(note(), [], { exactlyOnce: true }).then(() => noted(db)),
    ],
  ])("%s that waits in the pool's queue has its caller's token", async (_, call) => {
    await using db = open();
    expect(await asEach(() => call(db))).toMatchObject(OWN);
    expect(double.sockets).toBe(0);
  });

  test("a query of an ORM on holdfast/pg has its caller's token", async () => {
    await using db = open();
    const pool = new Pool(db, { max: 2 });
    const orm = drizzle(pool);
    expect(await asEach(async () => await orm.execute(sql.raw(READ)))).toMatchObject(OWN);
    await pool.end();
  });

  test("a call that has waited for the primary has its caller's token", async () => {
    await using db = open();
    const message = "Couldn't connect to compute node";
    fault = () => Promise.resolve(Response.json({ message }, { status: 500 }));
    expect(await asEach(() => db.execute(READ))).toMatchObject(OWN);
  });

  test("the second copy of a hedged read has its caller's token", async () => {
    await using db = open({ pool: { max: 8 }, readPreference: "nearest" });
    await request.run("ann", () => db.discover());
    expect(new Set(tokens)).toEqual(new Set(["ann"]));
    // A read is not hedged while others queue for the second endpoint. It is then retried.
    const won = new Promise((resolve) =>
      db.on("hedge", ({ phase }) => void (phase === "over" && resolve(phase)))
    );
    fault = () => won.then(() => new Response("", { status: 502 }));
    expect(await asEach(() => db.query(READ, [], { hedge: { afterMs: 5 } }))).toMatchObject(OWN);
  });

  test("a fixed token is sent with every call, although there is a password", async () => {
    await using db = open({}, { authToken: "ann" });
    const byToken = { rows: [{ who: "ann" }] };
    for (const text of [READ, `select 1; ${READ}`, "call echo('WHO')"]) {
      expect(await db.execute(text)).toMatchObject(byToken);
    }
    expect(double.sockets).toBe(0);
  });

  test.each<[string, Partial<NeonOptions>]>([
    ["a token for each caller", { authToken: () => "ann" }],
    ["a fixed token and a password", { authToken: "ann" }],
    ["an empty password", { authToken: "ann", password: "" }],
  ])("with %s, what needs a session is refused", async (_, options) => {
    await using db = open({}, options);
    const refused = { executed: "no", message: expect.stringContaining("authToken") as string };
    await expect(db.transaction((tx) => tx.query(READ))).rejects.toMatchObject(refused);
    await expect(db.query(`${READ}; commit; ${READ}`)).rejects.toMatchObject(refused);
    await expect(db.reserve()).rejects.toMatchObject({ code: "USAGE" });
    await expect(db.listen("notes", () => {})).rejects.toMatchObject({ code: "USAGE" });
    const pool = new Pool(db);
    await expect(pool.query(`select 1; ${READ}`)).rejects.toMatchObject({ code: "USAGE" });
    await pool.end();
    expect(() => db.stream(READ)).toThrow(
      expect.objectContaining({
        code: "USAGE",
        message: expect.stringContaining('"holdfast/postgres"'),
      }),
    );
    expect(double.sockets).toBe(0);
  });

  test.each(["throws", undefined, "", "expired", "forged"])(
    "a caller whose token is %j fails alone, also as the first one",
    async (user) => {
      await using db = open();
      const bad = () => request.run(user as string, () => db.query(READ).catch((e: unknown) => e));
      const [error, results] = await Promise.all([bad(), asEach(() => db.query(READ))]);
      expect([error, results]).toMatchObject([{ executed: "no" }, OWN]);
      for (let n = 0; n < 12; n++) {
        expect(await bad()).toMatchObject({ code: "UNAVAILABLE", executed: "no", attempts: 1 });
      }
      expect(await asEach(() => db.query(READ))).toMatchObject(OWN);
    },
  );

  test("a password function that throws opens no circuit", async () => {
    await using db = open({}, { authToken: "ann", password: authToken });
    await request.run("ann", () => db.query(READ));
    const changes: unknown[] = [];
    db.on("circuit", (event) => void changes.push(event));
    const errors = await Promise.all(
      Array.from(
        { length: 12 },
        () => request.run("throws", () => db.query(READ).catch((e: unknown) => e)),
      ),
    );
    expect(changes).toEqual([]);
    for (const error of errors) expect(error).toMatchObject({ networkCode: "CREDENTIALS_FAILED" });
    expect(await request.run("ann", () => db.query(READ))).toMatchObject({ attempts: 1 });
  });

  test.each([undefined, "service"])(
    "periodic health checks pass with the token that no request gave: %s",
    async (fallback) => {
      await using db = open({ probe: { intervalMs: 500 } }, {
        scalesToZero: false,
        authToken: () => authToken() ?? fallback,
      });
      await request.run("ann", () => db.query(READ));
      tokens = [];
      const passed: boolean[] = [];
      db.on("probe", ({ ok }) => void passed.push(ok));
      await expect.poll(() => passed.length, { timeout: 30_000 }).toBeGreaterThan(2);
      expect([new Set(tokens), new Set(passed)]).toEqual([new Set([fallback]), new Set([true])]);
    },
  );
});
