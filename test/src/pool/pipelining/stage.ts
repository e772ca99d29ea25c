/**
 * A real server and a client on a virtual clock: every statement is quick, and a pipeline stalls only when the test lets
 * time pass. So the machine's speed decides nothing.
 */

import pg from "pg";
import { afterAll, beforeAll } from "vitest";
import { postgres, type PostgresOptions } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast, HoldfastOptions } from "../../../../mod.ts";
import { createHoldfastOn } from "../../../../src/entries/create-holdfast.ts";
import type { PoolStats } from "../../../../src/pool/pool-counts.ts";
import {
  type Cluster,
  type Pooler,
  startCluster,
  startPooler,
  startProxy,
  type TcpProxy,
  until,
} from "../../../support/cluster/mod.ts";
import { type VirtualClock, virtualRuntime } from "../../../support/virtual.ts";

/** Both take an id, and what to do: "pass", "fail", or "hang" until `unlock()`. */
export const READ = "select act($1, $2) as id";
export const WRITE = "insert into written values (act($1, $2)) returning id";
/** Behind a pooler only a write without rows is pipelined. Its count is its id. */
export const COUNTED_WRITE =
  "insert into written select $1::int * (n = 1)::int from generate_series(1, act($1, $2)) as n";

const SCHEMA = `create table written (id int);
  create function act(id int, what text) returns int language plpgsql as $$ begin
    if what = 'fail' then raise exception 'as asked'; end if;
    if what = 'hang' then perform pg_advisory_xact_lock_shared(1); end if;
    return id;
  end $$`;
const HANGING =
  "select pid from pg_locks where locktype = 'advisory' and objid = 1 and not granted";

export class Server {
  cluster!: Cluster;
  proxy!: TcpProxy;
  admin!: pg.Client;
  #pooler: Pooler | undefined;

  constructor(isPooled = false) {
    beforeAll(async () => {
      this.cluster = await startCluster({ replicas: 0 });
      if (isPooled) {
        this.#pooler = await startPooler(this.cluster, {
          mode: "transaction",
          size: 5,
          prepared: 20,
        });
      }
      this.proxy = await startProxy((this.#pooler ?? this.cluster.primary).port);
      this.admin = new pg.Client(this.cluster.primary.url());
      await this.admin.connect();
      await this.admin.query(SCHEMA);
    });
    afterAll(async () => {
      await this.admin.end();
      await this.proxy.close();
      await this.#pooler?.[Symbol.asyncDispose]();
      await this.cluster.stop();
    });
  }

  async unlock(): Promise<void> {
    await this.admin.query("select pg_advisory_unlock_all()");
  }

  /** The processes that hang, once there are `count` of them. */
  hanging(count: number): Promise<number[]> {
    return until(async () => {
      const { rows } = await this.admin.query(HANGING);
      return rows.length === count && rows.map(({ pid }) => pid);
    }, { what: `${count} statements that hang` });
  }

  /** The ids above 0 that were written, once no process of a client is left that could write more. */
  async written(): Promise<number[]> {
    await until(async () => {
      const { rowCount } = await this.admin.query(
        `select $1 and state = 'idle' and pg_terminate_backend(pid)
          from pg_stat_activity where application_name = 'piped'`,
        // A pooler keeps its sessions.
        [this.#pooler !== undefined],
      );
      return rowCount === 0;
    }, { what: "the end of the client's sessions" });
    const { rows } = await this.admin.query("select id from written where id > 0 order by id");
    return rows.map(({ id }) => id);
  }

  /** A client with all its connections open, which knows `READ` and `WRITE` to be quick. */
  async client(
    pool: HoldfastOptions["pool"] & { max: number },
    options: Partial<PostgresOptions> = {},
  ): Promise<Client> {
    await this.admin.query("delete from written; select pg_advisory_lock(1), pg_advisory_lock(2)");
    const runtime = virtualRuntime();
    const url = `${this.proxy.via(this.cluster.primary.url())}?application_name=piped`;
    const db = createHoldfastOn(runtime, {
      endpoints: [{ id: "a", role: "primary", connector: postgres({ url, ...options }) }],
      pool: { min: pool.max, pipelineWrites: true, ...pool },
      classify: { readingFunctions: ["act"] },
    });
    const client = new Client(db, runtime.clock, this);
    await db.query("select 1");
    await client.idle();
    for (const text of [READ, WRITE]) await client.warm(text, [0, "pass"]);
    return client;
  }
}

export class Client {
  readonly db: Holdfast;
  readonly clock: VirtualClock;
  readonly #server: Server;

  constructor(db: Holdfast, clock: VirtualClock, server: Server) {
    this.db = db;
    this.clock = clock;
    this.#server = server;
  }

  get pool(): PoolStats {
    return this.db.stats().endpoints[0]!.pool;
  }

  async idle(): Promise<void> {
    await until(() => this.pool.idle === this.pool.limit, { what: "idle connections" });
  }

  /** Prepares the text on every connection: a call with so short a timeout is never pipelined. */
  async warm(text: string, params: unknown[]): Promise<void> {
    const { limit: length } = this.pool;
    for (let round = 0; round < Math.max(3, 18 / length); round++) {
      await Promise.all(
        Array.from({ length }, () => this.db.query(text, params, { timeoutMs: 99 })),
      );
    }
  }

  /** Uses every connection for a moment, so that the next calls queue, and are sent together. */
  occupy(): void {
    for (let n = this.pool.limit; n > 0; n--) this.db.query("show timezone").catch(() => {});
  }

  /** Keeps one connection in use until `unlock()`, without a transaction. */
  block(): void {
    this.db.query("select pg_advisory_xact_lock_shared(2)").catch(() => {});
  }

  /** Lets time pass until `work` has settled, a millisecond for each round trip that the server has time for. */
  async settle<T>(work: Promise<T>): Promise<T> {
    const state = { isOver: false };
    void Promise.allSettled([work]).then(() => state.isOver = true);
    while (!state.isOver) {
      await this.#server.admin.query("select pg_sleep(0.001)");
      await this.clock.advance(1);
    }
    return await work;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.unlock();
    await this.settle(this.db.close());
  }
}
