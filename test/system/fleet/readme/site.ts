/** A primary, an asynchronous replica, the README's Worker and its visitors. */

import { setTimeout as sleep } from "node:timers/promises";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  startProxy,
  type TcpProxy,
  until,
} from "../../../support/cluster/mod.ts";
import { deploy, type Deployment, type Place, REGIONS } from "./deployment.ts";
import type { Phase, Visit } from "./judge.ts";
import { Operator } from "./operator.ts";
import { Visitor } from "./visitor.ts";

const PLACES: readonly Place[] = (["fresh", "warm"] as const)
  .flatMap((isolate) => REGIONS.map((region) => ({ region, isolate })));
const MEAN_PAUSE_MS = 700;
/** A write and a read, however slow the machine is. */
const MIN_REQUESTS = 2;

/** Plays an event on a new cluster, and adds its requests to `visits`. Rejects if a write was lost or repeated. */
export async function play(
  event: (site: Site) => Promise<void>,
  visits: Visit[],
  screenshot?: string,
): Promise<void> {
  await using cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
  const [replica] = cluster.replicas;
  if (replica === undefined) throw new Error("A replica is needed");
  await cluster.primary.migrate("create table visits ()");
  await cluster.waitCaughtUp();
  const { primary } = cluster;
  await using network = await startProxy(primary.port);
  const proxied = { name: primary.name, port: network.port, url: () => network.via(primary.url()) };
  await using deployment = await deploy(proxied, replica);
  const operator = new Operator(deployment, screenshot);
  const site = new Site({ cluster, replica, network, deployment, operator }, visits);
  await site.traffic({ name: "healthy" }, 0);
  await cluster.waitCaughtUp();
  await event(site);
  await deployment.checkRoutes();
  await site.checkRows();
}

interface SiteParts {
  readonly cluster: Cluster;
  readonly replica: ClusterNode;
  /** Leads from every isolate and the Durable Object to the first primary. */
  readonly network: TcpProxy;
  readonly deployment: Deployment;
  readonly operator: Operator;
}

export class Site {
  readonly cluster: Cluster;
  readonly operator: Operator;
  readonly replica: ClusterNode;
  /** The rightful primary. No client is told when it changes. */
  primary: ClusterNode;
  readonly #deployment: Deployment;
  readonly #network: TcpProxy;
  readonly #visits: Visit[];
  /** In each place one who writes and one who never does, and one who takes a cookie from place to place. */
  readonly #visitors = [
    ...PLACES.flatMap((place) => [new Visitor([place], true), new Visitor([place], false)]),
    new Visitor(PLACES, true),
  ];
  readonly #began = performance.now();
  #sentWrites = 0;
  #acknowledgedWrites = 0;

  constructor({ cluster, replica, network, deployment, operator }: SiteParts, visits: Visit[]) {
    this.cluster = cluster;
    this.operator = operator;
    this.#network = network;
    this.primary = cluster.primary;
    this.replica = replica;
    this.#deployment = deployment;
    this.#visits = visits;
  }

  async kill(node: ClusterNode): Promise<void> {
    await node.kill();
    await this.setRefusing(node, true);
  }

  async restart(node: ClusterNode): Promise<void> {
    await node.start();
    await this.setRefusing(node, false);
  }

  /** Makes the proxies in front of the server refuse connections, or accept them again. */
  async setRefusing(node: ClusterNode, isRefusing: boolean): Promise<void> {
    if (node === this.cluster.primary) {
      await this.#network.behave({ kind: isRefusing ? "refuse" : "pass" });
    }
    await this.#deployment.setRefusing(node, isRefusing);
  }

  /**
   * Makes the change while requests run, goes on for so long, and waits for all responses. So a fault lasts longer than
   * any request can wait for its end.
   */
  async traffic(phase: Phase, seconds: number, change?: () => unknown): Promise<void> {
    const before = this.#visits.length;
    let end = Infinity;
    const browsing = Promise.all(this.#visitors.map(async (visitor) => {
      for (let made = 0; made < MIN_REQUESTS || performance.now() < end; made++) {
        if (made > 0) await sleep(2 * MEAN_PAUSE_MS * Math.random());
        const writes = visitor.writes && !phase.isReadOnly && made % 3 === 0;
        await this.#visit(visitor, phase, writes ? "POST" : "GET");
      }
    }));
    try {
      if (change) {
        await until(() => this.#visits.length > before, { what: "a response" }).then(change);
      }
    } finally {
      end = performance.now() + 1_000 * seconds;
      await browsing;
    }
  }

  /** A new visitor writes in each place. */
  async writeEverywhere(phase: Phase): Promise<void> {
    await Promise.all(
      PLACES.map((place) => this.#visit(new Visitor([place], true), phase, "POST")),
    );
  }

  async checkRows(): Promise<void> {
    const { length } = await this.primary.query("select 1 from visits");
    if (length >= this.#acknowledgedWrites && length <= this.#sentWrites) return;
    throw new Error(
      `The primary has ${length} rows of ${this.#sentWrites} writes, ${this.#acknowledgedWrites} of them acknowledged`,
    );
  }

  async #visit(visitor: Visitor, phase: Phase, method: Visit["method"]): Promise<void> {
    const place = visitor.nextPlace();
    const { cookie } = visitor;
    const readRows = phase.isDecided ? this.#acknowledgedWrites : visitor.minRows;
    // A server that has this write also has all that were acknowledged before it began.
    const minRows = method === "POST" ? this.#acknowledgedWrites + 1 : readRows;
    if (method === "POST") this.#sentWrites++;
    const began = performance.now();
    const outcome = await this.#deployment.fetch(place, method, cookie).then(async (response) => {
      if (!response.ok) return { error: await response.text() };
      visitor.keepCookie(response);
      visitor.minRows = minRows;
      if (method === "POST") this.#acknowledgedWrites++;
      return { rows: Number((await response.json())[0].count) };
    }).catch((error: unknown) => ({ error: String(error) }));
    const times = { atMs: began - this.#began, ms: performance.now() - began };
    this.#visits.push({ ...place, phase, method, minRows, cookie, ...times, ...outcome });
  }
}
