/**
 * Three servers, each behind two proxies: one for its clients, one for the replicas that follow it.
 */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  type Cluster,
  type ClusterNode,
  conninfo,
  copyRunning,
  replaceIn,
  type Settings,
  startCluster,
  startProxy,
  type TcpProxy,
  writeOwned,
} from "../../support/cluster/mod.ts";
import { SUPERUSER } from "../../support/cluster/roles.ts";
import { type Look, look } from "./look.ts";

/** A server and the two ways to it. */
export interface Post {
  readonly node: ClusterNode;
  /** The way its clients take. */
  readonly front: TcpProxy;
  /** The way its replicas take. */
  readonly back: TcpProxy;
}

const NAMES = ["a", "b", "c"] as const;

const SETTINGS: Settings = {
  // Nobody has a slot: a failover moves replicas to a server that knows none of theirs.
  wal_keep_size: "256MB",
  max_wal_size: "256MB",
};

/** The servers. `a` is born as the primary. */
export class Ring implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly posts: readonly Post[];

  constructor(cluster: Cluster, posts: readonly Post[]) {
    this.cluster = cluster;
    this.posts = posts;
  }

  /** How clients reach a server. */
  urlOf({ front, node }: Post): string {
    return front.via(node.url());
  }

  /** How replicas reach a server: what `followAt` says of it. */
  followAt({ back }: Post): string {
    return `127.0.0.1:${back.port}`;
  }

  post(name: string): Post {
    const found = this.posts.find(({ node }) => node.name === name);
    if (found === undefined) throw new Error(`No server is called ${name}`);
    return found;
  }

  /** What every server says of itself, by a way of the harness's own. */
  look(): Promise<readonly Look[]> {
    return Promise.all(this.posts.map((post) => look(post)));
  }

  /** The primary of the newest timeline among those that answer. */
  async primary(): Promise<(Look & { readonly timeline: number }) | undefined> {
    let newest: (Look & { readonly timeline: number }) | undefined;
    for (const each of await this.look()) {
      const { role, timeline } = each;
      if (role !== "primary" || timeline === undefined) continue;
      if (newest === undefined || timeline > newest.timeline) newest = { ...each, timeline };
    }
    return newest;
  }

  /** Has a running standby follow another server from now on. */
  async repoint(post: Post, primary: Post): Promise<void> {
    for (const [key, value] of Object.entries(this.#following(post, primary))) {
      await post.node.query(`alter system set ${key} = '${value.replaceAll("'", "''")}'`);
    }
    await post.node.query("select pg_reload_conf()");
  }

  /** Starts a stopped server as a standby, with the data it has. */
  async startAsStandby(post: Post, primary: Post): Promise<void> {
    const file = join(post.node.data, "postgresql.auto.conf");
    const text = existsSync(file) ? readFileSync(file, "utf8") : "";
    writeOwned(file, replaceIn(text, this.#following(post, primary)));
    await post.node.start({ as: "standby" });
  }

  /** Starts a stopped server as a standby with a fresh copy of the primary's data. */
  async startAfresh(post: Post, primary: Post): Promise<void> {
    await copyRunning(primary.node.url("postgres"), primary.node.data, post.node.data);
    await this.startAsStandby(post, primary);
  }

  /** Lets everything pass again, everywhere. */
  async heal(): Promise<void> {
    for (const { front, back } of this.posts) {
      await front.behave({ kind: "pass" });
      await back.behave({ kind: "pass" });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { front, back } of this.posts) {
      await front.close();
      await back.close();
    }
    await this.cluster.stop();
  }

  #following({ node }: Post, { back }: Post): Settings {
    return {
      primary_conninfo: conninfo({
        host: "127.0.0.1",
        port: String(back.port),
        user: SUPERUSER,
        application_name: node.name,
        connect_timeout: "3",
      }),
      primary_slot_name: "",
    };
  }
}

/** Starts the servers, with replication by way of the proxies and `ANY 1` to wait for. */
export async function startRing(): Promise<Ring> {
  const cluster = await startCluster({
    names: NAMES,
    synchronous: true,
    database: "app",
    settings: SETTINGS,
  });
  // A replica may stream and not have the database yet.
  await cluster.waitCaughtUp();
  const posts: Post[] = [];
  for (const node of cluster.nodes) {
    posts.push({ node, front: await startProxy(node.port), back: await startProxy(node.port) });
  }
  const ring = new Ring(cluster, posts);
  const primary = ring.post(cluster.primary.name);
  for (const node of cluster.replicas) {
    await ring.repoint(ring.post(node.name), primary);
    await node.waitStreamingFrom(cluster.primary);
  }
  await cluster.primary.query(
    "select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active",
  );
  return ring;
}
