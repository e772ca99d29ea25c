/** The two clients that are compared, with their default options, behind one interface. */

import pg from "pg";
import { Sequelize } from "sequelize";
import { Client as HoldfastClient } from "../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";

export type Query = (text: string) => Promise<unknown>;

export interface Client {
  readonly write: Query;
  /** On a replica, if there is one. */
  readonly read: Query;
  transaction(work: (query: Query) => Promise<unknown>): Promise<unknown>;
  sequelize(): Sequelize;
  /** Runs a request under a session's timeout. `pg` has none. */
  request(timeoutMs: number, work: () => Promise<unknown>): Promise<unknown>;
}

/** The primary's URL comes first. */
export const CLIENTS: Record<ClientName, (urls: readonly string[]) => Client> = {
  pg: overPg,
  holdfast: overHoldfast,
};
export type ClientName = "pg" | "holdfast";

function overHoldfast(urls: readonly string[]): Client {
  const db = connect(urls);
  const onReplica = urls.length > 1 ? { readPreference: "secondaryPreferred" } as const : {};
  const dialectModule = { ...pg, Client: HoldfastClient.bind(null, db) };
  return {
    write: (text) => db.query(text),
    read: (text) => db.query(text, [], onReplica),
    transaction: (work) => db.transaction((tx) => work((text) => tx.query(text))),
    sequelize: () => new Sequelize({ dialect: "postgres", logging: false, dialectModule }),
    request: (timeoutMs, work) => db.withSession(work, { timeoutMs }),
  };
}

function overPg([url = "", ...others]: readonly string[]): Client {
  const primary = poolFor(url);
  const replicas = others.map(poolFor);
  let reads = 0;
  return {
    write: (text) => primary.query(text),
    read: (text) => (replicas[reads++ % replicas.length] ?? primary).query(text),
    async transaction(work) {
      const client = await primary.connect();
      let isCommitted = false;
      try {
        await client.query("begin");
        await work((text) => client.query(text));
        await client.query("commit");
        isCommitted = true;
      } finally {
        client.release(!isCommitted);
      }
    },
    sequelize: () => new Sequelize(url, { logging: false }),
    request: (_timeoutMs, work) => work(),
  };
}

/** Without listeners for `error`, a lost connection would end the process. */
function poolFor(connectionString: string): pg.Pool {
  return new pg.Pool({ connectionString })
    .on("error", () => {})
    .on("connect", (client) => client.on("error", () => {}));
}
