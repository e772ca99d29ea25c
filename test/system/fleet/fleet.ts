/** A cluster, the stores, and the clients of all set-ups, which meet each fault together. */

import { join } from "node:path";
import { Redis } from "ioredis";
import {
  type Cluster,
  type ClusterNode,
  type ProxyBehaviour,
  startCluster,
  startProxy,
  type TcpProxy,
} from "../../support/cluster/mod.ts";
import { startRedis } from "../../adapters/stores/redis/redis-server.ts";
import { startUpstash } from "../../adapters/stores/redis/upstash-server.ts";
import { runArrivals } from "./arrivals.ts";
import { SCHEMA, type StoreState } from "./clients/invocation.ts";
import { deploy, type Deployment } from "./deployment.ts";
import {
  type Call,
  type CheckedCall,
  isReadThere,
  MIN_READS_AFTER_RECOVERY,
  type Phase,
} from "./history.ts";
import { NEON_HOST, neonUrlOf, startNeon } from "./neon.ts";
import { type Distance, needsRedis, ROUND_TRIP_MS, type Setup } from "./setups.ts";

export interface FleetOptions {
  readonly setups: readonly Setup[];
  readonly distance: Distance;
  /** Shortens the phases of fixed length. */
  readonly maxSeconds?: number;
}

type ProxiedServer = ClusterNode | "redis" | "upstash" | "neon";

/** Each set-up writes and reads in every phase, however short it is. */
const MIN_CALLS = 2;
/** Longer than a circuit's longest cooldown and the age of a value in Workers KV together. */
const MAX_RECOVERY_MS = 100_000;
/** So many random choices do not miss a replica, however slow the machine is. */
const MIN_RECOVERY_CALLS = 30;

/** Plays an event on a new cluster with empty stores, and then looks for each write on the primary. */
export async function play(
  event: (fleet: Fleet) => Promise<void>,
  options: FleetOptions,
): Promise<CheckedCall[]> {
  // A commit waits for one replica, so that a failover itself loses no acknowledged write.
  await using cluster = await startCluster({ synchronous: true, auth: "scram-sha-256" });
  await cluster.primary.migrate(SCHEMA);
  await cluster.waitCaughtUp();
  await using fleet = new Fleet(cluster, options);
  await fleet.start();
  await fleet.traffic({ name: "first calls" }, 2);
  await event(fleet);
  const rows = await fleet.primary.query<{ key: string }>("select key from note");
  return fleet.calls.map((call) => ({
    ...call,
    distance: options.distance,
    rowsFound: rows.filter(({ key }) => key === call.key).length,
  }));
}

export class Fleet implements AsyncDisposable {
  readonly cluster: Cluster;
  /** The calls that have ended. */
  readonly calls: Call[] = [];
  /** The rightful primary. No client is told when it changes. */
  primary: ClusterNode;
  readonly #options: FleetOptions;
  readonly #resources = new AsyncDisposableStack();
  readonly #proxies = new Map<ProxiedServer, TcpProxy>();
  readonly #deployments = new Map<Setup, Deployment>();
  readonly #reachable: ProxyBehaviour;
  readonly #hosts: Record<string, number> = {};
  #nodes: readonly ClusterNode[] = [];
  #upstashToken = "";
  #redisUrl = "";
  #storeState: StoreState = "up";

  constructor(cluster: Cluster, options: FleetOptions) {
    this.cluster = cluster;
    this.primary = cluster.primary;
    this.#options = options;
    this.#reachable = { kind: "delay", ms: ROUND_TRIP_MS[options.distance] };
  }

  async start(): Promise<void> {
    if (this.#options.distance === "far") {
      for (const node of this.cluster.nodes) await this.#addProxy(node, node.port);
    }
    if (this.#options.setups.some(needsRedis)) {
      const redis = await startRedis();
      this.#resources.defer(redis.stop);
      this.#redisUrl = (await this.#addProxy("redis", redis.port)).via(redis.url);
      if (this.#options.setups.some(({ program }) => program === "edge")) {
        await this.#startEdgeServices(redis.url);
      }
    }
    await this.deploy(this.cluster.nodes);
  }

  /** Gives all later clients this list of servers. The Durable Object restarts, and every store keeps its data. */
  async deploy(nodes: readonly ClusterNode[]): Promise<void> {
    this.#nodes = nodes;
    for (const setup of this.#options.setups) {
      await this.#deployments.get(setup)?.stop();
      this.#deployments.set(setup, await deploy(setup, this.#urlsFor(setup), this.cluster.folder));
    }
  }

  async setStores(state: StoreState): Promise<void> {
    this.#storeState = state;
    const outage: ProxyBehaviour = { kind: state === "silent" ? "blackHole" : "refuse" };
    for (const store of ["redis", "upstash"] as const) {
      await this.#proxies.get(store)?.behave(state === "up" ? this.#reachable : outage);
    }
  }

  /** Starts invocations for so long, and waits for them. */
  traffic(phase: Phase, seconds: number): Promise<void> {
    const end = performance.now() + 1_000 * Math.min(seconds, this.#options.maxSeconds ?? seconds);
    return this.#run(phase, (_, started) => started < MIN_CALLS || performance.now() < end);
  }

  /** Runs each set-up until it reads from the replica. */
  trafficUntilUsed(name: string, replica: ClusterNode): Promise<void> {
    const phase: Phase = { name, port: replica.port, expectsReads: true };
    const usesIt = (setup: Setup): boolean =>
      this.calls.filter((call) => call.phase === phase && call.setup === setup && isReadThere(call))
        .length >= MIN_READS_AFTER_RECOVERY;
    const end = performance.now() + MAX_RECOVERY_MS;
    return this.#run(
      phase,
      (setup, started) =>
        !usesIt(setup) && (started < MIN_RECOVERY_CALLS || performance.now() < end),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const deployment of this.#deployments.values()) await deployment.stop();
    await this.#resources.disposeAsync();
  }

  #run(phase: Phase, wantsMore: (setup: Setup, started: number) => boolean): Promise<void> {
    const began = performance.now();
    return runArrivals(this.#options.setups, wantsMore, (setup, index) => {
      const writes = !phase.expectsReads && (phase.testsWrites ? index % 2 === 0 : index % 6 === 1);
      const key = writes ? crypto.randomUUID() : undefined;
      return this.#invoke({ setup, phase, key, atMs: Math.round(performance.now() - began) });
    });
  }

  async #invoke(call: Omit<Call, "ms">): Promise<void> {
    const deployment = this.#deployments.get(call.setup);
    if (deployment === undefined) throw new Error(`${call.setup.name} is not deployed`);
    const began = performance.now();
    const outcome = await deployment.invoke({
      urls: this.#urlsFor(call.setup),
      primaryUrl: this.#urlOf(this.cluster.primary),
      store: call.setup.store,
      storeState: this.#storeState,
      redisUrl: this.#redisUrl,
      upstashToken: this.#upstashToken,
      hosts: this.#hosts,
      denoKvPath: join(this.cluster.folder, "deno-kv.sqlite"),
      roundTripMs: ROUND_TRIP_MS[this.#options.distance],
      key: call.key,
      maxLagMs: call.phase.maxLagMs,
    }).catch((error: unknown) => ({ ms: performance.now() - began, error: String(error) }));
    this.calls.push({ ...call, ...outcome });
  }

  async #startEdgeServices(redisUrl: string): Promise<void> {
    const redis = this.#resources.adopt(new Redis(redisUrl), (client) => client.disconnect());
    const upstash = await startUpstash(([command = "", ...args]) => redis.call(command, ...args));
    this.#resources.defer(upstash.stop);
    this.#upstashToken = upstash.token;
    const port = Number(new URL(upstash.url).port);
    this.#hosts["shop.upstash.io"] = (await this.#addProxy("upstash", port)).port;
    const neon = this.#resources.use(await startNeon(this.cluster, () => this.primary));
    this.#hosts[NEON_HOST] = (await this.#addProxy("neon", neon.port)).port;
  }

  async #addProxy(server: ProxiedServer, port: number): Promise<TcpProxy> {
    const proxy = this.#resources.use(await startProxy(port));
    this.#proxies.set(server, proxy);
    await proxy.behave(this.#reachable);
    return proxy;
  }

  #urlsFor({ program }: Setup): string[] {
    return this.#nodes.map((node) => program === "edge" ? neonUrlOf(node) : this.#urlOf(node));
  }

  #urlOf(node: ClusterNode): string {
    return this.#proxies.get(node)?.via(node.url()) ?? node.url();
  }
}
