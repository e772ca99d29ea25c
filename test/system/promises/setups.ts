/** The columns of the table: what stands between the application and the servers, and where the application runs. */

import { connect as connectNeon } from "../../../adapters/connectors/neon/mod.ts";
import { connect as connectPlanetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { type ClientOptions, connect } from "../../../adapters/connectors/postgres/mod.ts";
import { redisStore, viaIoredis } from "../../../adapters/stores/redis/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { startDouble as startNeon } from "../../adapters/connectors/neon/double.ts";
import {
  READER,
  startDouble as startPlanetscale,
} from "../../adapters/connectors/planetscale/double.ts";
import { ReplicationTracker } from "../../adapters/connectors/planetscale/replication-tracker.ts";
import { startDouble as startHyperdrive } from "../../adapters/connectors/postgres/hyperdrive/double.ts";
import { startPooler } from "../../support/cluster/mod.ts";
import { type Json, startWorkerd } from "../workerd/workerd.ts";
import { type Call, type Dialect, newKey, serve } from "./application.ts";
import type { Ground } from "./ground.ts";

/** `new`: each request has a client of its own, and all of them have one store. `warm`: one client, without a store. */
export type ClientKind = "new" | "warm";

/** What one cell is set up with. It shares only the servers with other cells. */
export interface Deployment {
  readonly ground: Ground;
  readonly dialect: Dialect;
  readonly kind: ClientKind;
  /** The clients, warm ones too, share a store with something that stays: the coordinator, or a process in use. */
  readonly hasMonitor: boolean;
  /** The primary's, and the replica's if the row has one. */
  readonly ports: readonly number[];
  readonly options: Pick<ClientOptions, "readPreference">;
  /** Takes what has to be closed. */
  readonly opened: AsyncDisposableStack;
}

/** Sends a request to the application. */
export type Send = (init: RequestInit) => Promise<Response>;

export type SetupName =
  | "TCP"
  | "Transaction pooler"
  | "Hyperdrive"
  | "Neon over HTTP"
  | "Neon over TCP"
  | "PlanetScale";

export interface Setup {
  readonly name: SetupName;
  readonly dialect: Dialect;
  readonly deploy: (deployment: Deployment) => Promise<Send> | Send;
}

export const SETUPS: readonly Setup[] = [
  { name: "TCP", dialect: "postgres", deploy: overTcp },
  { name: "Transaction pooler", dialect: "postgres", deploy: behindPgBouncer },
  { name: "Hyperdrive", dialect: "postgres", deploy: behindHyperdrive },
  { name: "Neon over HTTP", dialect: "postgres", deploy: atNeonOverHttp },
  { name: "Neon over TCP", dialect: "postgres", deploy: atNeonOverTcp },
  { name: "PlanetScale", dialect: "mysql", deploy: atPlanetscale },
];

function overTcp(deployment: Deployment): Send {
  return inNode(deployment, (options) => connect(urlsOf(deployment), options));
}

async function behindPgBouncer(deployment: Deployment): Promise<Send> {
  const { ground, ports, opened } = deployment;
  const urls: string[] = [];
  // As docs/pgbouncer.md configures it.
  const settings = { server_login_retry: 1 };
  for (const serverPort of ports) {
    const pooler = await startPooler(ground.cluster, { mode: "transaction", serverPort, settings });
    urls.push(opened.use(pooler).url());
  }
  return inNode(deployment, (options) => connect(urls, options));
}

/** The stand-in's cache is on, as Hyperdrive's is by default. */
async function behindHyperdrive(deployment: Deployment): Promise<Send> {
  const { kind, hasMonitor, ports, options, opened } = deployment;
  const hyperdrives: Record<string, string> = {};
  for (const [index, port] of ports.entries()) {
    hyperdrives[`SERVER_${index}`] = opened.use(await startHyperdrive(port)).connectionString;
  }
  const workerd = opened.use(
    await startWorkerd({
      entry: new URL("hyperdrive-worker.ts", import.meta.url),
      objects: ["Coordinator"],
      hyperdrives,
      bindings: { options: options as Json, isWarm: kind === "warm", hasMonitor },
    }),
  );
  return (init) => workerd.fetch("/", init);
}

async function atNeonOverHttp(deployment: Deployment): Promise<Send> {
  const targets = await Promise.all(deployment.ports.map(async (port) => {
    const options = deployment.opened.use(await startNeon(port)).options();
    // A store tells servers apart by their hosts.
    return { ...options, url: options.url.replace("ep-double", `ep-${port}`) };
  }));
  return inNode(deployment, (options) => connectNeon(targets, options));
}

/** `scalesToZero` is all that a host name of Neon changes in `holdfast/postgres`. */
function atNeonOverTcp(deployment: Deployment): Send {
  const targets = urlsOf(deployment).map((url) => ({ url, scalesToZero: true }));
  return inNode(deployment, (options) => connect(targets, options));
}

async function atPlanetscale(deployment: Deployment): Promise<Send> {
  const { ground: { pair }, ports: [port = 0, replicaPort], opened } = deployment;
  const double = opened.use(
    await startPlanetscale({ ...pair, primary: { ...pair.primary, port } }),
  );
  double.tracker = opened.use(new ReplicationTracker(pair.replica));
  const urls = replicaPort === undefined ? [double.url()] : [double.url(), double.url(READER)];
  return inNode(deployment, (options) => connectPlanetscale(urls, options));
}

function urlsOf({ ground, ports }: Deployment): string[] {
  return ports.map((port) => Object.assign(new URL(ground.cluster.primary.url()), { port }).href);
}

function inNode(deployment: Deployment, open: (options: ClientOptions) => Holdfast): Send {
  const { ground, dialect, kind, hasMonitor, options, opened } = deployment;
  const send = (db: Holdfast, init: RequestInit): Promise<Response> =>
    serve(db, dialect, new Request("https://shop.test/", init));
  const key = crypto.randomUUID();
  const openOnStore = (): Holdfast =>
    open({ ...options, store: redisStore({ client: viaIoredis(ground.redis), key }) });
  if (kind === "warm") {
    const db = opened.use(hasMonitor ? openOnStore() : open(options));
    return (init) => send(db, init);
  }
  const monitor = hasMonitor ? opened.use(openOnStore()) : undefined;
  return async (init) => {
    if (monitor !== undefined) {
      const call: Call = { write: newKey(), read: newKey() };
      await send(monitor, { method: "POST", body: JSON.stringify(call) });
    }
    await using db = openOnStore();
    return await send(db, init);
  };
}
