/** An invocation in a Worker: a client at module scope, and one request. */

import { env } from "cloudflare:workers";
import {
  durableObject,
  type KvNamespace,
  workersKv,
} from "../../../../adapters/integrations/cloudflare/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Store } from "../../../../mod.ts";
import { callThrough, optionsOf } from "./client.ts";
import type { Stores } from "./host-worker.ts";
import { type Invocation, overNetwork } from "./invocation.ts";

const { invocation, stores } = env as { invocation: Invocation; stores: Stores };

/** A stub of the named Durable Object, or without a name of the KV namespace. */
function stubOf(name?: string): object {
  return new Proxy({}, {
    has: () => true,
    get: (_, method: string) => (...args: unknown[]) =>
      overNetwork(invocation, () => stores.forward(name, method, args)),
  });
}

function openStore(): Store | undefined {
  if (invocation.store === "durable-object") return durableObject({ getByName: stubOf });
  return invocation.store === "workers-kv" ? workersKv(stubOf() as KvNamespace) : undefined;
}

const db = connect(invocation.urls, optionsOf(invocation, openStore()));

export default {
  async fetch(): Promise<Response> {
    return Response.json(await callThrough(db, invocation));
  },
};
