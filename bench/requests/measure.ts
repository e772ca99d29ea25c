/**
 * The `requests` benchmark: `POST /query` of the HTTP API, compared with a minimal Hono route over postgres.js. Runs on
 * Node, and in a Worker that connects for every request.
 *
 * @module
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import process from "node:process";
import { startCluster } from "../../test/support/cluster/mod.ts";
import { startWorkerd } from "../../test/system/workerd/workerd.ts";
import { type AccountRow, checkBalance, fillAccounts, randomKey, TEXT } from "../accounts.ts";
import { quantile } from "../figure.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";

/** The size of a run of this benchmark. */
export interface RequestsEffort {
  readonly rounds: number;
  readonly warmUpMs: number;
  readonly turnMs: number;
}

/** The measurements of one turn. */
export interface RequestsSample {
  readonly perSecond: number;
  readonly p99Ms: number;
}

/** An application and the bearer token that is sent to it. */
export interface RequestsVariant {
  readonly name: string;
  readonly way: "holdfast" | "bare";
  readonly token?: "write" | "read";
}

export const REQUESTS_VARIANTS: readonly RequestsVariant[] = [
  { name: "holdfast/hono, a token that writes", way: "holdfast", token: "write" },
  { name: "holdfast/hono, a token that reads", way: "holdfast", token: "read" },
  { name: "a bare route over postgres.js", way: "bare" },
];

/** Concurrent requests per runtime. workerd gets fewer, because each of its requests opens a connection. */
export const REQUEST_CALLERS = { node: 32, workerd: 8 } as const;

/** The samples of each runtime. */
export type RequestsTallies = Readonly<
  Record<keyof typeof REQUEST_CALLERS, Tally<RequestsSample>>
>;

type Send = (body: string, headers: Readonly<Record<string, string>>) => Promise<Response>;

/** Starts both applications on both runtimes and measures them in interleaved rounds. */
export async function measureRequests(effort: RequestsEffort): Promise<RequestsTallies> {
  await using cluster = await startCluster({ replicas: 0 });
  await fillAccounts(cluster.primary);
  const url = cluster.primary.url();
  await using worker = await startWorkerd({
    entry: new URL("requests-worker.ts", import.meta.url),
    bindings: { DATABASE_URL: url },
  });
  const servers = await Promise.all([startServer("holdfast", url), startServer("bare", url)]);
  try {
    const [holdfast, bare] = servers.map(({ port }): Send => (body, headers) => {
      return fetch(`http://127.0.0.1:${port}/query`, { method: "POST", body, headers });
    });
    const node = await compare(effort, "node", (way) => (way === "holdfast" ? holdfast : bare));
    const workerd = await compare(effort, "workerd", (way) => (body, headers) => {
      return worker.fetch(`/${way}/query`, { method: "POST", body, headers });
    });
    return { node, workerd };
  } finally {
    for (const { child } of servers) child.kill("SIGKILL");
  }
}

async function startServer(
  way: RequestsVariant["way"],
  url: string,
): Promise<{ readonly child: ChildProcess; readonly port: number }> {
  const child = spawn(process.execPath, [join(import.meta.dirname, "server.ts"), way, url], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [output] = await once(child.stdout, "data") as [Uint8Array];
  return { child, port: Number(String(output)) };
}

async function compare(
  { rounds, warmUpMs, turnMs }: RequestsEffort,
  runtime: keyof typeof REQUEST_CALLERS,
  sendTo: (way: RequestsVariant["way"]) => Send | undefined,
): Promise<Tally<RequestsSample>> {
  const contestants = REQUESTS_VARIANTS.map((each): Contestant<RequestsSample> => ({
    name: each.name,
    measure: async () => {
      const send = sendTo(each.way);
      if (send === undefined) throw new Error("The server did not start");
      await turn(send, each, { callers: REQUEST_CALLERS[runtime], forMs: warmUpMs });
      return await turn(send, each, { callers: REQUEST_CALLERS[runtime], forMs: turnMs });
    },
  }));
  return await interleave(contestants, rounds);
}

async function turn(
  send: Send,
  { token }: RequestsVariant,
  { callers, forMs }: { readonly callers: number; readonly forMs: number },
): Promise<RequestsSample> {
  const headers = {
    "content-type": "application/json",
    ...(token === undefined ? undefined : { authorization: `Bearer ${token}` }),
  };
  const times: number[] = [];
  const startedAt = performance.now();
  const caller = async (): Promise<void> => {
    while (performance.now() < startedAt + forMs) {
      const aid = randomKey();
      const sentAt = performance.now();
      const response = await send(JSON.stringify({ statement: TEXT, params: [aid] }), headers);
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status}: ${text.slice(0, 200)}`);
      times.push(performance.now() - sentAt);
      const { rows } = JSON.parse(text) as { readonly rows: readonly AccountRow[] };
      checkBalance(aid, rows[0]?.abalance);
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  const perSecond = times.length * 1_000 / (performance.now() - startedAt);
  return { perSecond, p99Ms: quantile(times, 0.99) };
}
