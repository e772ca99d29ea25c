/** The server of the tests of `holdfast/compat/postgres`, and tags that end with their test. */

import { afterAll, beforeAll, onTestFinished } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import postgres, {
  type Options,
  type Sql,
} from "../../../../adapters/integrations/compat/postgres/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, startPooler, until, whyNoPooler } from "../../../support/cluster/mod.ts";

const SCHEMA = `
  create table notes (id int primary key, text text);
  create sequence numbers;
  create function set_tenant(name text) returns text language sql as $$ select set_config('app.tenant', name, false) $$`;

export type Way = "a pool" | "max: 1" | "a client" | "PgBouncer";
export const WAYS: readonly Way[] = ["a pool", "max: 1", "a client", ...whyNoPooler() ? [] : ["PgBouncer" as const]];

/** Create it inside `describe`. */
export class TestServer {
  cluster!: Cluster;
  url = "";
  #count = 0;

  constructor(replicas: number, settings: Record<string, string> = {}) {
    beforeAll(async () => {
      this.cluster = await startCluster({ replicas, settings, auth: "scram-sha-256" });
      this.url = this.cluster.primary.url();
      await this.cluster.primary.migrate(SCHEMA);
      await this.cluster.waitCaughtUp();
    });
    afterAll(() => this.cluster?.stop());
  }

  /** Gives connections a new name. The members below are about those with the last name. */
  readonly named = (): Options => ({ connection: { application_name: `test ${++this.#count}` } });

  readonly connections = async (where = "true"): Promise<number> =>
    (await this.#select("pid", where)).length;

  readonly terminate = (): Promise<unknown> =>
    this.#select("pg_terminate_backend(pid, 5000)", "true");

  readonly sleeps = (): Promise<unknown> =>
    until(async () => await this.connections("wait_event = 'PgSleep'") > 0, {
      what: "the statement runs",
    });

  readonly open = (options: Options = {}, target: string | Holdfast = this.url): Sql => {
    const sql = postgres(target, options);
    onTestFinished(() => sql.end({ timeout: 0 }));
    return sql;
  };

  /** The ids in `notes`. */
  readonly stored = async (): Promise<unknown[]> =>
    (await this.cluster.primary.query("select id from notes order by id")).map(({ id }) => id);

  /** A tag on each kind of target that has code of its own. */
  readonly openOn = async (way: Way, options: Options = {}): Promise<Sql> => {
    if (way === "a client") return this.open({}, this.client(this.url));
    if (way !== "PgBouncer") return this.open({ max: way === "max: 1" ? 1 : 10, ...options });
    const pooler = await startPooler(this.cluster, { mode: "transaction", size: 2 });
    onTestFinished(() => pooler[Symbol.asyncDispose]());
    return this.open(options, pooler.url());
  };

  readonly client = (...given: Parameters<typeof connect>): Holdfast => {
    const db = connect(...given);
    onTestFinished(() => db.close());
    return db;
  };

  #select(what: string, where: string): Promise<readonly unknown[]> {
    return this.cluster.primary.query(
      `select ${what} from pg_stat_activity where application_name = 'test ${this.#count}' and ${where}`,
    );
  }
}
