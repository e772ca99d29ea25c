/** Each way to give Hyperdrive, with one client for each that all requests use: `/<form>` reads, writes and reads. */

import { env } from "cloudflare:workers";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import {
  connect,
  type HyperdriveBinding,
  postgres,
} from "../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";

type Binding =
  & HyperdriveBinding
  & Readonly<Record<"host" | "user" | "password" | "database", string>>;
const { MAIN, UNCACHED, SIGNS } = env as Readonly<Record<"MAIN" | "UNCACHED" | "SIGNS", Binding>>;

/** In global scope, where the fields of a binding cannot be read. */
const clients: Record<string, Holdfast> = {
  binding: connect(MAIN),
  uncached: connect(UNCACHED, { cached: false }),
  fresh: connect(MAIN, { fresh: UNCACHED }),
  connector: connect(postgres(MAIN, { fresh: UNCACHED })),
  signs: connect(SIGNS),
  postgresJs: connect(postgresJs(MAIN)),
};

/** In the first request that needs it. */
const later: Record<string, () => Holdfast> = {
  url: () => connect(MAIN.connectionString),
  urlWithSigns: () => connect(SIGNS.connectionString),
  urlWithFresh: () => connect(MAIN.connectionString, { fresh: UNCACHED }),
  urlWithOptions: () =>
    connect(postgres(MAIN.connectionString, { statementTimeoutMs: 5_000, tls: "disable" })),
  postgresJsUrl: () => connect(postgresJs(SIGNS.connectionString)),
  object: () => connect({ connectionString: MAIN.connectionString }),
  fields: () =>
    connect({ host: MAIN.host, user: MAIN.user, password: MAIN.password, database: MAIN.database }),
};

/** Isolates a binding, and returns the circuits of a client that lists it in another place. */
async function reordered(given: Record<string, Binding>): Promise<readonly string[]> {
  const options = { store: memoryStore(), cached: false };
  await connect([MAIN, UNCACHED], options).command({ type: "isolate", endpoint: "db1" });
  const after = connect([given["UNCACHED"], given["MAIN"]], options);
  await after.query("select 1");
  return after.stats().endpoints.map(({ circuit }) => circuit);
}

export default {
  async fetch(
    request: Request,
    given: Record<string, Binding>,
    ctx: ExecutionContext,
  ): Promise<Response> {
    const form = new URL(request.url).pathname.slice(1);
    try {
      if (form === "reordered") return Response.json(await reordered(given));
      const db = (clients[form] ??= later[form]?.() as Holdfast).session({ ctx });
      const count = async (): Promise<number> =>
        Number((await db.query("select count(*) as n from note")).rows[0]?.["n"]);
      const before = await count();
      await db.query("insert into note default values");
      return Response.json({ added: await count() - before });
    } catch (error) {
      return Response.json({ error: String(error) });
    }
  },
};
