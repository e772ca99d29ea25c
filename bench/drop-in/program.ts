/**
 * The child process of one contestant of the `drop-in` benchmark. The contestants differ only in the import.
 *
 * @module
 */

import type Postgres from "postgres";
import { serveTurns } from "../child/serve-turns.ts";
import { measureTurn } from "../work.ts";
import { closedLoop, type WorkloadTurn } from "../workloads/turn.ts";
import { entryOf } from "../workloads/workloads.ts";
import { DROP_IN, DROP_IN_WORKLOADS } from "./workloads.ts";

/** The contestant to run, and the server's URLs. */
export interface DropInSetup {
  readonly name: string;
  readonly nearUrl: string;
  readonly distantUrl: string;
}

async function load(name: string): Promise<typeof Postgres> {
  const { default: postgres } = name === DROP_IN
    ? await import("../../adapters/integrations/compat/postgres/mod.ts")
    : await import("postgres");
  return postgres as typeof Postgres;
}

await serveTurns(({ name, nearUrl, distantUrl }: DropInSetup) => {
  const loaded = load(name);
  const clients = new Map<string, Postgres.Sql>();
  return async ({ workload, turnMs }: WorkloadTurn) => {
    const postgres = await loaded;
    const { callers, isDistant, max = 10, run } = entryOf(DROP_IN_WORKLOADS, workload);
    const url = isDistant ? distantUrl : nearUrl;
    const open = (): Postgres.Sql => postgres(url, { max });
    const key = `${url} ${max}`;
    const sql = clients.get(key) ?? open();
    clients.set(key, sql);
    return await measureTurn(() => closedLoop(() => run(sql, open), callers, turnMs));
  };
});
