/** A warm client, and new ones for one request each, as processes or as isolates of a Worker. */

import { connect } from "../../../../adapters/connectors/postgres/connect.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { HoldfastEvent } from "../../../../src/model/event.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import type { Store } from "../../../../src/ports/store.ts";
import { startStore } from "../invocations/stores.ts";
import type { Invocation, World } from "../invocations/world.ts";
import type { Cluster } from "./cluster.ts";
import { listen } from "./connector.ts";
import type { History } from "./history.ts";
import { KV_AGE_MS, staleKvNamespace } from "./stale-kv.ts";

export type Trace = (who: string, what: unknown) => void;
export type Handler<T> = (db: Holdfast, ctx: Invocation) => Promise<T>;
/** All but `warm` are new for each request. */
export type ClientKind = "warm" | "new" | "storeless" | "operator";

export class Clients {
  readonly warm: Holdfast;
  /** How long after the warm client's decision a new client may still read a record without it. */
  readonly recordDelayMs: number;
  readonly #world: World;
  readonly #isProcess: boolean;
  readonly #trace: Trace;
  readonly #connectors: readonly (() => Connector)[];
  readonly #store: () => Store | undefined;

  /** The current invocation is the warm client's process. */
  constructor(world: World, cluster: Cluster, { store, platform }: History, trace: Trace) {
    this.#world = world;
    this.#isProcess = platform === "processes";
    this.#trace = trace;
    this.recordDelayMs = store === "kv" ? KV_AGE_MS : 0;
    this.#connectors = cluster.servers.map((server) => listen(world, cluster, server));
    this.#store = startStore(
      world,
      store,
      () => this.#create("coordinator")["~options"],
      staleKvNamespace(world),
    );
    this.warm = this.#create("warm");
  }

  request<T>(kind: ClientKind, handler: Handler<T>): Promise<T> {
    if (kind === "warm" && this.#isProcess) return handler(this.warm, this.#world.current);
    return new Promise((resolve, reject) => {
      this.#world.invoke(kind === "warm" ? 0 : 1, async (ctx) => {
        const db = kind === "warm" ? this.warm : this.#create(kind);
        await handler(db, ctx).then(resolve, reject);
        if (this.#isProcess) await db.close();
      });
    });
  }

  /** Leaves out the routine: endpoints added, connections, and health checks with the same result as the last. */
  #observer(who: string): (event: HoldfastEvent) => void {
    const lastResults = new Map<string, boolean>();
    return (event) => {
      if (event.type === "connection" || event.type === "endpoint") return;
      if (event.type === "probe") {
        if (lastResults.get(event.endpoint) === event.ok) return;
        lastResults.set(event.endpoint, event.ok);
      }
      this.#trace(who, { ...event, at: undefined });
    };
  }

  #create(kind: ClientKind | "coordinator"): Holdfast {
    const store = kind === "storeless" ? undefined : this.#store();
    return connect(this.#connectors.map((create) => create()), {
      ...(store && { store }),
      readPreference: "secondaryPreferred",
      observer: this.#observer(kind),
    });
  }
}
