/** Keeps calling a primary whose host drops packets, and then tries what else the request or the object has to reach. */

import { DurableObject, env } from "cloudflare:workers";
import { durableObjectRuntime } from "holdfast/cloudflare";
import { type Connector, createHoldfast, createHoldfastOn } from "holdfast";
import { neon } from "holdfast/neon";
import { postgres } from "holdfast/postgres";
import { postgresJs } from "holdfast/postgres-js";

declare const deployed: { mostByPort: Record<string, number> };
type Keepers = { getByName(name: string): Keeper };

const { PRIMARY, REPLICA, CONNECTOR, LOST_PORT, OTHER_SERVICE } = env as Record<string, string>;
const connector = { postgres, postgresJs, neon }[CONNECTOR!] as (target: unknown) => Connector;

/** Short timeouts abandon more than six connects in a few seconds. */
const options = () => ({
  endpoints: [
    { id: "a", role: "primary" as const, connector: connector(PRIMARY) },
    ...REPLICA ? [{ id: "b", role: "replica" as const, connector: connector(REPLICA) }] : [],
  ],
  probe: { timeoutMs: 200 },
  alerts: false as const,
  warnings: false,
});
const db = createHoldfast(options());

const WRITE = "insert into visits default values";
const SHORT = { timeoutMs: 400 };

type Client = Pick<typeof db, "query" | "transaction">;

/** The ways in which a request or an object meets the lost host, again and again. */
const CALLS: Record<string, (client: Client) => Promise<unknown>> = {
  "a write": (client) => client.query(WRITE, [], SHORT),
  "ten writes at once": (client) =>
    Promise.allSettled(Array.from({ length: 10 }, () => client.query(WRITE, [], SHORT))),
  "ten transactions at once": (client) =>
    Promise.allSettled(
      Array.from({ length: 10 }, () => client.transaction((tx) => tx.query(WRITE), SHORT)),
    ),
  "a session for each write": () => db.withSession(() => db.query(WRITE, [], SHORT)),
  "a client for each write": () => createHoldfast(options()).query(WRITE, [], SHORT),
};

async function meetLostHost(client: Client, name: string): Promise<Response> {
  const mostPending = (): number => deployed.mostByPort[LOST_PORT!] ?? 0;
  // A probe gives a connect up quickly only after it has seen a quick one.
  if (name === "") return Response.json((await client.query(WRITE)).servedBy);
  // While a call waits, the host is probed all the time. It would keep one scope open for all sessions.
  const end = new AbortController();
  if (!name.includes("for each")) client.query(WRITE, [], { signal: end.signal }).catch(() => {});
  const statuses = [];
  for (let round = 0; round < 8; round++) {
    const calls = CALLS[name]?.(client).catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, 300));
    // The fetch would wait for 21 s.
    if (mostPending() >= 6) return Response.json({ mostPending: mostPending() });
    statuses.push((await fetch(OTHER_SERVICE!)).status);
    await calls;
  }
  end.abort();
  const read = REPLICA && await client.query("select 1", [], { readPreference: "secondary" });
  return Response.json({ mostPending: mostPending(), statuses, read: read && read.servedBy });
}

export class Keeper extends DurableObject {
  readonly #own = createHoldfastOn(durableObjectRuntime, options());

  fetch(request: Request): Promise<Response> {
    const { searchParams } = new URL(request.url);
    const client = searchParams.get("in") === "an object's own client" ? this.#own : db;
    return meetLostHost(client, searchParams.get("calls") ?? "");
  }
}

export default {
  async fetch(request: Request): Promise<Response> {
    const { searchParams } = new URL(request.url);
    if (searchParams.get("in") !== "a request") {
      return await (env["Keeper"] as Keepers).getByName("one").fetch(request);
    }
    return await meetLostHost(db, searchParams.get("calls") ?? "");
  },
};
