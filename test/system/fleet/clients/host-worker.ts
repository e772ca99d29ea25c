/** Starts a new isolate for each request, and holds the Durable Object and the KV namespace that the isolates share. */

import { DurableObject, env as bindings, WorkerEntrypoint } from "cloudflare:workers";
import {
  coordinator,
  type CoordinatorClass,
  type CoordinatorNamespace,
  durableObject,
} from "../../../../adapters/integrations/cloudflare/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { optionsOf } from "./client.ts";

export interface WorkerLoader {
  get(name: string, code: () => object): { getEntrypoint(): { fetch: typeof fetch } };
}

const env = bindings as {
  urls: readonly string[];
  code: object;
  LOADER: WorkerLoader;
  KV: object;
  Coordinator: CoordinatorNamespace;
  Stores: Stores;
};

const db = connect(env.urls, optionsOf({}, durableObject(env.Coordinator)));
const Base: CoordinatorClass<object, DurableObject> = coordinator(db, DurableObject);
export class Coordinator extends Base {}

/** A loaded isolate can be given a service binding, but no namespace. */
export class Stores extends WorkerEntrypoint {
  async forward(name: string | undefined, method: string, args: unknown[]): Promise<unknown> {
    const target = name === undefined ? env.KV : env.Coordinator.getByName(name);
    return await Reflect.apply(Reflect.get(target, method), target, args);
  }
}

export default {
  async fetch(request: Request): Promise<Response> {
    const code = { ...env.code, env: { invocation: await request.json(), stores: env.Stores } };
    return await env.LOADER.get(crypto.randomUUID(), () => code).getEntrypoint().fetch(request.url);
  },
};
