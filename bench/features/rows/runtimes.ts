/**
 * Plain reads and inserts on the runtimes other than Node.
 *
 * @module
 */

import type { Sql } from "postgres";
import {
  holdfastStatements,
  insertEntries,
  overSql,
  POSTGRES_JS,
  postgresJsStatements,
  readItems,
  type Statements,
} from "../clients.ts";
import { type Feature, overClients, type Servers, USUAL_SIZES } from "../feature.ts";

/** The bench is type-checked with Node's globals only. */
declare const Bun: {
  readonly SQL: new (options: { url: string; tls: boolean }) => Pick<Sql, "unsafe">;
};

function bunStatements({ url }: Servers): Promise<Statements> {
  return Promise.resolve(overSql(new Bun.SQL({ url, tls: false })));
}

const ON_BUN = { rival: "Bun.sql", sizes: USUAL_SIZES, runtime: "Bun" } as const;

export const RUNTIME_FEATURES: readonly Feature[] = [
  {
    title: "workerd: a warm request",
    rival: POSTGRES_JS,
    sizes: USUAL_SIZES,
    runtime: "workerd",
    programs: { holdfast: "holdfast-items-worker.ts", rival: "postgres-js-4-items-worker.ts" },
  },
  {
    ...ON_BUN,
    title: "Bun: read",
    open: overClients(readItems, holdfastStatements, bunStatements),
  },
  {
    ...ON_BUN,
    title: "Bun: insert",
    open: overClients(insertEntries, holdfastStatements, bunStatements),
  },
  {
    title: "Deno: read",
    rival: POSTGRES_JS,
    sizes: USUAL_SIZES,
    runtime: "Deno",
    open: overClients(readItems, holdfastStatements, postgresJsStatements),
  },
];
