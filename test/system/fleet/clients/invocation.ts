/** What a fresh isolate or process is asked to do, and what it answers. Runs in every runtime. */

export type StoreName = "none" | "workers-kv" | "durable-object" | "redis" | "deno-kv" | "upstash";
export type StoreState = "up" | "refusing" | "silent";

export interface Invocation {
  readonly urls: readonly string[];
  /** For the bare driver, which has to be told. */
  readonly primaryUrl: string;
  readonly store: StoreName;
  readonly storeState: StoreState;
  readonly redisUrl: string;
  readonly upstashToken: string;
  /** For the edge runtime: the local ports of Neon and Upstash, by host name. */
  readonly hosts: Readonly<Record<string, number>>;
  readonly denoKvPath: string;
  readonly roundTripMs: number;
  /** The key of the row to insert. Without one, the invocation reads. */
  readonly key: string | undefined;
  readonly maxLagMs: number | undefined;
}

export interface Outcome {
  /** The duration of the call, including its login. */
  readonly ms: number;
  /** The port of the server that ran the statement, by its own account. */
  readonly port?: number;
  readonly error?: string;
  /** Whether the store had answered when the call ended. */
  readonly hasSharedState?: boolean;
}

/** Without a unique key, so that a write that ran twice shows. */
export const SCHEMA = "create table note (key text not null)";

type Query = (
  text: string,
  params: string[],
) => Promise<{ readonly rows: readonly Record<string, unknown>[] }>;

/** Makes the invocation's only call. */
export async function callOnce({ key }: Invocation, query: Query): Promise<Outcome> {
  const began = Date.now();
  try {
    const { rows } = key === undefined
      ? await query("select inet_server_port() as port, count(*) from note", [])
      : await query("insert into note values ($1) returning inet_server_port() as port", [key]);
    return { ms: Date.now() - began, port: Number(rows[0]?.["port"]) };
  } catch (error) {
    return { ms: Date.now() - began, error: String(error) };
  }
}

/** Adds distance and outages to a request to a store that has no socket for a proxy to stand in. */
export async function overNetwork<T>(
  { storeState, roundTripMs }: Pick<Invocation, "storeState" | "roundTripMs">,
  request: () => Promise<T>,
): Promise<T> {
  await delay(storeState === "silent" ? 60_000 : roundTripMs / 2);
  if (storeState !== "up") throw new Error("Network connection lost.");
  const response = await request();
  await delay(roundTripMs / 2);
  return response;
}

async function delay(ms: number): Promise<void> {
  if (ms > 0) await new Promise((resolve) => setTimeout(resolve, ms));
}
