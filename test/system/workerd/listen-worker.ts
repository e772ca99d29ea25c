/** A Worker that listens in its requests and in a Durable Object. */

import { DurableObject, env as bindings } from "cloudflare:workers";
import {
  connect,
  type HyperdriveBinding,
  postgres,
} from "../../../adapters/connectors/postgres/mod.ts";

const env = bindings as unknown as {
  readonly URL: string;
  readonly POOLED: HyperdriveBinding;
  readonly Room: { getByName(name: string): Room };
};

const db = connect(env.URL);
const clients = {
  plain: db,
  hyperdrive: connect(postgres(env.POOLED, { cached: false })),
  twoBindings: connect(postgres(env.POOLED, { fresh: env.POOLED })),
  direct: connect(postgres(env.POOLED, { cached: false, directUrl: env.URL })),
};

export class Room extends DurableObject {
  readonly #seen: string[] = [];

  async join(channel: string): Promise<void> {
    await db.listen(channel, (payload) => this.#seen.push(payload), {
      onListen: ({ mayHaveMissed }) => this.#seen.push(`${channel} ${mayHaveMissed}`),
    });
  }

  async fail(channel: string): Promise<void> {
    await db.listen(channel, () => Promise.reject(new Error("in a room")));
  }

  seen(): Promise<string> {
    return Promise.resolve(this.#seen.join());
  }

  leave(): Promise<void> {
    return db.close();
  }
}

async function answer(action: string, channel: string): Promise<string | void> {
  if (action === "join" || action === "fail" || action === "seen" || action === "leave") {
    return await env.Room.getByName("room")[action](channel);
  }
  const client = clients[action as keyof typeof clients];
  // The subscription is left to end with the request.
  return await new Promise<string>((resolve, reject) => {
    const onListen = () => client.execute("select pg_notify($1, $1)", [channel]);
    client.listen(channel, resolve, { onListen, onError: reject }).catch(reject);
  });
}

export default {
  async fetch(request: Request): Promise<Response> {
    const [, action = "", channel = ""] = new URL(request.url).pathname.split("/");
    return new Response(await answer(action, channel).catch(String) ?? "");
  },
};
