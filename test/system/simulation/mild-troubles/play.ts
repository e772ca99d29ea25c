/** Plays a scenario on virtual time, for holdfast or for a plain queue. */

import type { ScriptedConnector } from "../../../../adapters/connectors/scripted/mod.ts";
import { createHoldfastOn } from "../../../../src/entries/create-holdfast.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { type VirtualRuntime, virtualRuntime } from "../../../support/virtual.ts";
import { DURATION_MS, type Scenario, TIMEOUT_MS, type Work } from "./scenario.ts";
import { troubledServer } from "./server.ts";

type Query = (text: string, params: unknown[]) => Promise<unknown>;

interface Client {
  readonly query: Query;
  transaction(work: (query: Query) => Promise<void>): Promise<unknown>;
}

type CreateClient = (server: ScriptedConnector, max: number, runtime: VirtualRuntime) => Client;

export const holdfast: CreateClient = (connector, max, runtime) => {
  const db = createHoldfastOn(runtime, {
    endpoints: [{ id: "a", role: "primary", connector }],
    pool: { max },
  });
  return {
    query: (text, params) => db.query(text, params, { timeoutMs: TIMEOUT_MS }),
    transaction: (work) =>
      db.transaction((tx) => work((text, params) => tx.query(text, params)), {
        timeoutMs: TIMEOUT_MS,
      }),
  };
};

/** First in, first out. It waits for a server that restarts, and queues an interrupted statement twice more. */
export const plainQueue: CreateClient = (server, max) => {
  const idle: Connection[] = [];
  const waiting: (() => void)[] = [];
  let callers = 0;
  const connect = (): Promise<Connection> =>
    server.connect().catch(() => server.wait(100).then(connect));
  async function use(work: (query: Query) => Promise<unknown>): Promise<void> {
    if (++callers > max) await new Promise<void>((resolve) => waiting.push(resolve));
    const last = idle.pop();
    const connection = last?.usable ? last : await connect();
    try {
      await work((text, params) => connection.run(text, params, { prepare: false }));
    } finally {
      callers--;
      idle.push(connection);
      waiting.shift()?.();
    }
  }
  return {
    query(text, params): Promise<void> {
      const attempt = (): Promise<void> => use((query) => query(text, params));
      return attempt().catch(attempt).catch(attempt);
    },
    transaction: (work) =>
      use(async (query) => {
        await query("begin", []);
        await work(query);
        await query("commit", []);
      }),
  };
};

function perform(client: Client, { kind, table, ms, bytes }: Work): Promise<unknown> {
  const params = [ms, "x".repeat(bytes)];
  const [read, write] = [`select $1, $2 from t${table}`, `insert into t${table} values ($1, $2)`];
  if (kind === "read") return client.query(read, params);
  if (kind === "write") return client.query(write, params);
  return client.transaction(async (query) => {
    await query(write, params);
    if (kind === "nested") await client.query(read, params);
  });
}

/** The errors of the calls, and the time of the slowest call. */
export async function play(
  { poolSize, troubles, arrivals, workers }: Scenario,
  create: CreateClient,
): Promise<{ errors: string[]; slowestMs: number }> {
  const runtime = virtualRuntime();
  const { clock } = runtime;
  const server = troubledServer(clock, troubles);
  const client = create(server, poolSize, runtime);
  const errors: string[] = [];
  let slowestMs = 0;
  async function call(work: Work): Promise<void> {
    const sentAt = clock.now();
    await perform(client, work).catch((error) => {
      errors.push(`${work.kind} from ${sentAt} to ${clock.now()} ms: ${error}`);
      return server.wait(100);
    });
    slowestMs = Math.max(slowestMs, clock.now() - sentAt);
  }
  await clock.runUntil(Promise.all([
    // A client waits only for a server that it has reached before.
    client.query("select 1", []),
    ...arrivals.map((work) => server.wait(work.at).then(() => call(work))),
    ...workers.map(async (work) => {
      while (clock.now() < DURATION_MS) await call(work);
    }),
  ]));
  return { errors, slowestMs };
}
