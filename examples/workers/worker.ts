/**
 * The orders application on Cloudflare Workers, deployed by `wrangler.toml`. Use it as a template.
 *
 * The Worker reaches PostgreSQL directly over TCP or through pools in Durable Objects. Another Durable Object, the
 * coordinator, stores the shared state, and a cron trigger runs its watchdog. Statistics are at `GET /stats`, and the
 * dashboard is at `/db`.
 *
 * @module
 */

import { DurableObject, env as bindings } from "cloudflare:workers";
import {
  coordinator,
  type CoordinatorClass,
  type CoordinatorNamespace,
  durableObject,
  type KvNamespace,
  type PoolClass,
  pooled,
  type PoolNamespace,
  poolObject,
  watchdog,
  workersKv,
} from "holdfast/cloudflare";
import { holdfastApp } from "holdfast/hono";
import { connect, type HyperdriveBinding, postgres } from "holdfast/postgres";
import { Hono } from "hono";
import {
  type Connector,
  isHoldfastError,
  type ReadPreferenceName,
  sessionPerRequest,
} from "holdfast";
import { orders } from "../orders.ts";
import { isAuthorized } from "../token.ts";

/** The bindings, variables and secrets of `wrangler.toml`. */
interface Env {
  readonly HOLDFAST: CoordinatorNamespace;
  readonly HOLDFAST_KV?: KvNamespace;
  readonly POOL?: PoolNamespace;
  /** A Hyperdrive configuration with query caching disabled. */
  readonly HYPERDRIVE?: HyperdriveBinding;
  /** One or more URLs, separated by spaces: the primary, then its replicas. */
  readonly DATABASE_URLS?: string;
  readonly HOLDFAST_TOKEN?: string;
  /** Without it nobody can isolate or promote a server from the dashboard. */
  readonly HOLDFAST_ADMIN_TOKEN?: string;
  readonly READ_PREFERENCE?: ReadPreferenceName;
  readonly LOCATION_HINT?: string;
}

// In your own project, `wrangler types` generates this type.
const env = bindings as unknown as Env;
const { HOLDFAST_TOKEN: token = "", HOLDFAST_ADMIN_TOKEN: adminToken = "" } = env;
const nearDatabase = env.LOCATION_HINT ? { locationHint: env.LOCATION_HINT } : {};

const store = durableObject(env.HOLDFAST, {
  ...nearDatabase,
  ...(env.HOLDFAST_KV ? { bootstrap: workersKv(env.HOLDFAST_KV) } : {}),
});
const db = connect(connectors(), {
  readPreference: env.READ_PREFERENCE ?? "secondaryPreferred",
  store,
});

const Coordinator: CoordinatorClass<object, DurableObject> = coordinator(db, DurableObject);

/** The Durable Object that stores the state shared by all isolates. */
export class HoldfastCoordinator extends Coordinator {}

const Pool: PoolClass<object, DurableObject> = poolObject(db, DurableObject);

/** The Durable Objects that keep connections open near the databases. */
export class HoldfastPool extends Pool {}

function connectors(): Connector[] {
  const { DATABASE_URLS = "", HYPERDRIVE, POOL: by } = env;
  const direct = DATABASE_URLS.split(/\s+/).filter((url) => url !== "").map((url, i) => {
    if (by === undefined) return postgres(url);
    return pooled(postgres(url), { by, endpoint: `url${i + 1}`, ...nearDatabase });
  });
  // Hyperdrive already pools connections, so it needs no pool object.
  if (HYPERDRIVE !== undefined) return [postgres(HYPERDRIVE, { cached: false }), ...direct];
  if (direct.length === 0) throw new Error("First run: npx wrangler secret put DATABASE_URLS");
  return direct;
}

/** Responds with this isolate's statistics and the shared state. */
async function stats(): Promise<Response> {
  const shared = await store.snapshot().catch((error: unknown) => {
    return { error: isHoldfastError(error) ? error.message : "The coordinator does not answer" };
  });
  return Response.json({ isolate: db.stats(), shared });
}

let dashboardApp: Hono | undefined;

/** The dashboard and its API routes. The application's token can only view it. */
function dashboard(): Hono {
  dashboardApp ??= new Hono().route(
    "/db",
    holdfastApp(db, {
      async authorize(request) {
        if (await isAuthorized(request, token)) return { name: "viewer", scopes: ["stats"] };
        const isAdmin = adminToken !== "" && await isAuthorized(request, adminToken);
        return isAdmin ? { name: "operator", scopes: ["admin"] } : undefined;
      },
    }),
  );
  return dashboardApp;
}

const serveOrders = orders(db, token);

const worker: object = sessionPerRequest(db, {
  async fetch(request: Request, _env: Env, ctx: ExecutionContext): Promise<Response> {
    if (token === "") {
      return new Response("First run: npx wrangler secret put HOLDFAST_TOKEN\n", { status: 503 });
    }
    const { pathname } = new URL(request.url);
    if (/^\/db(\/|$)/.test(pathname)) return await dashboard().fetch(request, env, ctx);
    if (pathname === "/stats" && await isAuthorized(request, token)) return await stats();
    return await serveOrders(request);
  },

  scheduled: watchdog(db),
});

export default worker;
