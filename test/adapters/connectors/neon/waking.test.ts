/** A compute that takes longer to wake up than a connect and all retries may take: its callers wait, by HTTP and by TCP. */

import { connect, createServer, type Server, type Socket } from "node:net";
import { once } from "node:events";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { checkHealth } from "../../../../src/check-health.ts";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../../../adapters/stores/memory/mod.ts";
import { createHoldfast, type HoldfastOptions } from "../../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { startDouble } from "./double.ts";
import { ANSWERS } from "./proxy/answers.ts";
import { READS, WRITES } from "./proxy/calls.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** It is asked so often before it wakes up; a call has three attempts. */
const ASKED = 12;
/** As the defaults, but that a second is a twentieth of it. */
const QUICK: Partial<HoldfastOptions> = {
  execution: { timeout: { connectionMs: 250 } },
  pool: { acquireTimeoutMs: 250 },
  probe: { timeoutMs: 50, doubtAfterMs: 50 },
};

/** Takes every connection at once, as Neon's proxy does, and passes nothing on before `wake()`. */
class Sleeper {
  asked = 0;
  readonly #server: Server;
  readonly #held: (() => void)[] = [];
  #isAwake = false;

  constructor(port: number) {
    this.#server = createServer((client) => {
      this.asked++;
      client.on("error", () => client.destroy());
      const pass = (): void => join(client, connect(port, "127.0.0.1"));
      if (this.#isAwake) pass();
      else this.#held.push(pass);
    });
  }

  async listen(): Promise<number> {
    this.#server.listen(0, "127.0.0.1");
    await once(this.#server, "listening");
    const address = this.#server.address();
    return typeof address === "object" ? address?.port ?? 0 : 0;
  }

  wake(): void {
    this.#isAwake = true;
    for (const pass of this.#held.splice(0)) pass();
  }

  close(): void {
    this.#server.close();
  }
}

function join(client: Socket, server: Socket): void {
  server.on("error", () => client.destroy());
  server.on("close", () => client.destroy());
  client.on("close", () => server.destroy());
  client.pipe(server).pipe(client);
}

describe.skipIf(missing)(`a compute that wakes up late ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table note (text text)");
  });
  afterAll(() => cluster?.stop());

  const TEXTS = ["select 1", "insert into note values ('x')"];

  test.each(TEXTS)("serves the waiting call over TCP: %s", async (text) => {
    const sleeper = new Sleeper(cluster.primary.port);
    const port = await sleeper.listen();
    const url = cluster.primary.url().replace(String(cluster.primary.port), String(port));
    const db = createHoldfast({ endpoints: [{ id: "a", connector: postgres(url) }], ...QUICK });
    let isOver = false;
    const call = db.query(text).finally(() => isOver = true);
    await until(() => isOver || sleeper.asked >= ASKED, { what: "it to be asked often" });
    sleeper.wake();
    expect((await call).servedBy).toBe("a");
    await db.close();
    sleeper.close();
  });

  test.each(TEXTS)("serves the waiting call over HTTP: %s", async (text) => {
    const double = await startDouble(cluster.primary.port);
    let wake = (): void => {};
    double.fault = { kind: "asleep", awake: new Promise<void>((resolve) => wake = resolve) };
    const connector = neon({ ...double.options(), scalesToZero: false });
    const db = createHoldfast({ endpoints: [{ id: "a", connector }], ...QUICK });
    let isOver = false;
    const call = db.query(text).finally(() => isOver = true);
    await until(() => isOver || double.requests >= ASKED, { what: "it to be asked often" });
    double.fault = { kind: "none" };
    wake();
    expect((await call).servedBy).toBe("a");
    await db.close();
    await double.close();
  });

  test("is ready after one refusal", async () => {
    await using double = await startDouble(cluster.primary.port);
    const refusals = [new Response(ANSWERS.controlPlane.body, { status: 500 })];
    const connector = neon({
      ...double.options(),
      fetch: async (url, init) => refusals.pop() ?? await fetch(url, init),
    });
    await using db = createHoldfast({ endpoints: [{ id: "a", connector }] });
    expect(await checkHealth(db, "readiness", () => {})).toBe(true);
  });

  test("is woken by the first question for readiness only, of all clients of a store", async () => {
    await using double = await startDouble(cluster.primary.port);
    const store = memoryStore();
    async function ask(): Promise<{ isReady: boolean; requests: number }> {
      const before = double.requests;
      const kept: Promise<unknown>[] = [];
      const endpoints = [{ id: "a", connector: neon(double.options()) }];
      const db = createHoldfast({ endpoints, store });
      const isReady = await checkHealth(db, "readiness", (work) => kept.push(work));
      await Promise.all(kept);
      await db.close();
      return { isReady, requests: double.requests - before };
    }
    expect(await ask()).toEqual({ isReady: true, requests: 1 });
    expect(await ask()).toEqual({ isReady: true, requests: 0 });

    // A failure that the store knows of is checked.
    double.fault = { kind: "answer", ...ANSWERS.noCompute };
    const endpoints = [{ id: "a", connector: neon(double.options()) }];
    const caller = createHoldfast({ endpoints, store });
    await expect(caller.query("select 1", [], { timeoutMs: 1_500 })).rejects.toMatchObject({
      executed: "no",
    });
    await caller.close();
    double.fault = { kind: "none" };
    expect((await ask()).requests).toBeGreaterThan(0);
  });

  test.each(["refuses", "is silent"])(
    "serves every kind of first call once, if the proxy %s until then",
    async (how) => {
      await using awakeDouble = await startDouble(cluster.primary.port);
      await using earlier = createHoldfast({
        endpoints: [{ id: "a", connector: neon(awakeDouble.options()) }],
      });
      await earlier.tokens.prepare();
      const session = earlier.session();
      await session.transaction((tx) => tx.query("delete from note"));
      const bookmark = await session.bookmark() ?? "";
      const errors = await Promise.all(
        Object.entries({ ...READS, ...WRITES }).map(async ([name, call]) => {
          await using double = await startDouble(cluster.primary.port);
          let wake = (): void => {};
          const awake = new Promise<void>((resolve) => wake = resolve);
          double.fault = how === "refuses"
            ? { kind: "answer", ...ANSWERS.noCompute }
            : { kind: "asleep", awake };
          double.upgrade = how === "refuses"
            ? { says: "Couldn't connect to compute node" }
            : { awake };
          await using db = createHoldfast({
            endpoints: [{ id: "a", connector: neon(double.options()) }],
            ...(how === "refuses" ? {} : { execution: { timeout: { connectionMs: 1_000 } } }),
          });
          let isOver = false;
          const error = call(db, { bookmark, insert: `insert into note values ('${name}')` })
            .then(() => [], (thrown) => [`${name}: ${thrown}`]).finally(() => isOver = true);
          await until(() => isOver || double.requests + double.sockets > 5, {
            what: `${name} to ask often`,
            timeoutMs: 30_000,
          });
          double.fault = { kind: "none" };
          double.upgrade = "none";
          wake();
          return await error;
        }),
      );
      expect(errors.flat()).toEqual([]);
      const { rows } = await earlier.query<{ text: string }>("select text from note");
      expect(rows.map(({ text }) => text).toSorted()).toEqual(Object.keys(WRITES).toSorted());
    },
  );
});
