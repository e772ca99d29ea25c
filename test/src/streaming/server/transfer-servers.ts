/** The servers of the tests of streams and COPY, and what those ask of them. */

import { afterAll, beforeAll, beforeEach } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../../mod.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  until,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";

/** More rows than any test could wait for. */
export const ENDLESS = "select generate_series(1, 2000000000) as id, repeat('x', 200) as note";
export const WAYS: readonly string[] = [
  "direct",
  ...whyNoPooler() === undefined ? ["PgBouncer"] : [],
];

const IN_TRANSACTION =
  `from pg_stat_activity where backend_type = 'client backend' and state <> 'idle'
  and pid <> pg_backend_pid()`;

/** A primary with a replica and a pooler, and a table `t` that is empty before each test. */
export class TransferServers {
  cluster!: Cluster;
  #pooler: Pooler | undefined;

  constructor(schema = "", start: () => Promise<Cluster> = () => startCluster({ replicas: 1 })) {
    beforeAll(async () => {
      this.cluster = await start();
      await this.cluster.primary.migrate(
        `create table t (id int primary key, note text); ${schema}`,
      );
      await this.cluster.waitCaughtUp();
      if (WAYS.length > 1) this.#pooler = await startPooler(this.cluster, { mode: "transaction" });
    });
    beforeEach(async () => void await this.cluster.primary.query("truncate t"));
    afterAll(async () => {
      await this.#pooler?.[Symbol.asyncDispose]();
      await this.cluster?.stop();
    });
  }

  open(way = "direct", options: Partial<HoldfastOptions> = {}): Holdfast {
    const { primary, replicas } = this.cluster;
    const servers = way === "PgBouncer"
      ? [this.#pooler]
      : way === "replica"
      ? [primary, ...replicas]
      : [primary];
    const endpoints = servers.map((server, at) => ({
      id: `e${at}`,
      role: at === 0 ? "primary" as const : "replica" as const,
      connector: postgres(server?.url() ?? ""),
    }));
    return createHoldfast({ endpoints, ...options });
  }

  urlOf(way: string): string {
    return (way === "PgBouncer" ? this.#pooler! : this.cluster.primary).url();
  }

  portOf(way: string): number {
    return Number(new URL(this.urlOf(way)).port);
  }

  async count(from = "from t"): Promise<number> {
    return Number((await this.cluster.primary.query(`select count(*) ${from}`))[0]?.["count"]);
  }

  /** Resolves when no statement runs, and no transaction is open. */
  async idle(): Promise<void> {
    await until(async () => await this.count(IN_TRANSACTION) === 0, { what: "an idle server" });
  }

  async waitsFor(event: "ClientWrite" | "ClientRead" | "PgSleep" | "relation"): Promise<void> {
    await until(async () => await this.count(`${IN_TRANSACTION} and wait_event = '${event}'`) > 0, {
      what: event,
    });
  }

  /**
   * Ends the session that waits for this. One statement finds and ends it: a session stops waiting for its client
   * whenever the socket's buffer has room or data again, so a second statement could miss it.
   */
  async kill(event: Parameters<TransferServers["waitsFor"]>[0]): Promise<void> {
    const text = `select pg_terminate_backend(pid) ${IN_TRANSACTION} and wait_event = '${event}'`;
    await until(async () => (await this.cluster.primary.query(text)).length > 0, { what: event });
  }
}

/** Rows of `t` in COPY's text format. */
export function* lines(count: number): Generator<string> {
  for (let id = 1; id <= count; id++) yield `${id}\tnote ${id}\n`;
}

export async function collect<T>(source: AsyncIterable<T>, into: T[] = []): Promise<T[]> {
  for await (const item of source) into.push(item);
  return into;
}

/** Reads so many items, and leaves the iterator open. */
export async function skip(iterator: AsyncIterator<unknown>, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await iterator.next();
}
