/**
 * A primary with replicas on this machine, and the faults and repairs that a developer can ask for.
 *
 * @module
 */

import { randomBytes } from "node:crypto";
import {
  type AdminRow,
  type Cluster,
  type ClusterNode,
  startCluster,
  whyNoCluster,
} from "../../test/support/cluster/mod.ts";

/** Each method that changes a server throws if the server's state does not allow the change, and says what to type. */
export class LocalCluster implements AsyncDisposable {
  readonly #cluster: Cluster;
  /** The server that each replica follows. It is recorded here, because a stopped or frozen server cannot be asked. */
  readonly #upstreams: Map<ClusterNode, ClusterNode>;
  #primary: ClusterNode;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#primary = cluster.primary;
    this.#upstreams = new Map(cluster.replicas.map((replica) => [replica, cluster.primary]));
  }

  /** Starts the servers. They are named as `connect` names a list of URLs, so that holdfast's warnings match. */
  static async start(replicas: number, grants: readonly string[] = []): Promise<LocalCluster> {
    const missing = whyNoCluster();
    if (missing !== undefined) throw new Error(missing);
    const cluster = await startCluster({
      names: Array.from({ length: replicas + 1 }, (_, index) => `db${index + 1}`),
      user: "app",
      database: "app",
      grants,
      // With `trust`, every user of this machine could log in as the superuser.
      auth: "scram-sha-256",
      password: randomBytes(12).toString("hex"),
    });
    return new LocalCluster(cluster);
  }

  /** The URLs of the application's role, with the first primary's at the start. */
  get urls(): string[] {
    return this.#cluster.nodes.map((node) => node.url());
  }

  /** Takes notice of a replica that was promoted by other means, such as the dashboard. */
  async findPromotion(): Promise<void> {
    for (const replica of this.#upstreams.keys()) {
      if (stateOf(replica) !== "running" || await replica.isStandby()) continue;
      this.#upstreams.delete(replica);
      this.#primary = replica;
    }
  }

  /** The server with this name, or the first with this role. */
  find(nameOrRole: string): ClusterNode {
    const { nodes } = this.#cluster;
    const found = nodes.find((node) => [node.name, this.#roleOf(node)].includes(nameOrRole));
    if (found !== undefined) return found;
    const names = nodes.map((node) => `${node.name} (${this.#roleOf(node)})`).join(", ");
    throw new Error(`There is no ${nameOrRole}. The servers are ${names}.`);
  }

  /** One line for each server. */
  describe(): string[] {
    return this.#cluster.nodes.map((node) => {
      const upstream = this.#upstreams.get(node);
      const role = upstream === undefined ? this.#roleOf(node) : `replica of ${upstream.name}`;
      return `${node.name}  ${stateOf(node).padEnd(7)}  ${role}`;
    });
  }

  async kill(node: ClusterNode): Promise<void> {
    if (!node.running) throw new Error(`${node.name} is down already.`);
    await node.kill();
  }

  freeze(node: ClusterNode): void {
    requireRunning(node);
    node.freeze();
  }

  thaw(node: ClusterNode): void {
    if (!node.frozen) throw new Error(`${node.name} is not frozen.`);
    node.thaw();
  }

  /** The server keeps its role, so an old primary comes back as a second primary. */
  async restart(node: ClusterNode): Promise<void> {
    await node.stop();
    await node.start();
  }

  /** The old primary, which is down or frozen, is left as it is. The replicas that run follow the new one. */
  async promote(node: ClusterNode): Promise<void> {
    if (!this.#upstreams.has(node)) throw new Error(`${node.name} is not a replica.`);
    requireRunning(node);
    if (stateOf(this.#primary) === "running") {
      const { name } = this.#primary;
      throw new Error(`${name} still takes writes, which would be lost. First type: kill ${name}`);
    }
    await node.promote();
    this.#upstreams.delete(node);
    this.#primary = node;
    for (const replica of this.#upstreams.keys()) {
      if (stateOf(replica) !== "running") continue;
      await this.#cluster.follow(replica, node);
      this.#upstreams.set(replica, node);
    }
  }

  /** Replaces the server's data with a copy of the primary's, and starts it as a replica. */
  async rejoin(node: ClusterNode): Promise<void> {
    if (node === this.#primary) throw new Error(`${node.name} is the primary.`);
    requireRunning(this.#primary);
    await this.#cluster.rejoin(node, this.#primary);
    this.#upstreams.set(node, this.#primary);
  }

  /** Runs SQL on the primary, as the application's role. */
  async sql(text: string): Promise<AdminRow[]> {
    requireRunning(this.#primary);
    return await this.#primary.migrate(text);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.stop();
  }

  #roleOf(node: ClusterNode): "primary" | "replica" | "old primary" {
    if (node === this.#primary) return "primary";
    return this.#upstreams.has(node) ? "replica" : "old primary";
  }
}

function stateOf(node: ClusterNode): "running" | "frozen" | "down" {
  if (!node.running) return "down";
  return node.frozen ? "frozen" : "running";
}

function requireRunning(node: ClusterNode): void {
  if (!node.running) throw new Error(`${node.name} is down. Start it with: restart ${node.name}`);
  if (node.frozen) throw new Error(`${node.name} is frozen. Continue it with: thaw ${node.name}`);
}
