/**
 * Each driver in its fastest configuration, behind one interface. Imports are dynamic, so that a process's memory
 * includes only the driver that is measured.
 *
 * @module
 */

import type { Pool, PoolClient } from "pg";
import type { Holdfast } from "../../mod.ts";

type Values = (number | string)[];

/** Runs statements on a pool or in a transaction. */
export interface Statements {
  /** Resolves to the rows. `isOneOff` stops the other drivers from preparing the statement; holdfast gets no hint. */
  read(text: string, values: Values, isOneOff?: boolean): PromiseLike<readonly unknown[]>;
  /** Resolves to the number of rows written. */
  write(text: string, values: Values): PromiseLike<number | null>;
}

/** A driver's connection pool. */
export interface WorkloadDriver extends Statements {
  transaction(work: (tx: Statements) => Promise<unknown>): Promise<unknown>;
  end(): Promise<unknown>;
}

/** The server's URL and the connection settings for the drivers. */
export interface DriverSettings {
  readonly url: string;
  /** The size of the pool. */
  readonly max: number;
  /** Whether `url` leads to a pooler in transaction mode. */
  readonly pooler: boolean;
  /** False behind a pooler that does not track prepared statements. */
  readonly prepare: boolean;
}

export const HOLDFAST = "holdfast";
export const PIPELINED_WRITES = "holdfast, pipelineWrites";

export const DRIVERS: Readonly<
  Record<string, (target: DriverSettings) => Promise<WorkloadDriver> | WorkloadDriver>
> = {
  [HOLDFAST]: async (target) => overHoldfast(await openHoldfast(target, false)),
  [PIPELINED_WRITES]: async (target) => overHoldfast(await openHoldfast(target, true)),
  "postgres.js": async ({ url, max, prepare }) => {
    const { default: postgres } = await import("postgres-4");
    return overSql(postgres(url, { max, prepare }));
  },
  pg: async (target) => overPg(await openPg(target, false), target),
  "pg, pipeline": async (target) => overPg(await openPg(target, true), target),
  "Drizzle's driver": (target) => overDrizzle(target, true),
  "Drizzle's, no pipeline": (target) => overDrizzle(target, false),
  "Bun.sql": (target) => overSql(new Bun.SQL(target)),
};

export async function openHoldfast(
  { url, max }: DriverSettings,
  pipelineWrites: boolean,
): Promise<Holdfast> {
  const { connect } = await import("../../adapters/connectors/postgres/mod.ts");
  return connect(url, { pool: { max, pipelineWrites } });
}

function overHoldfast(db: Holdfast): WorkloadDriver {
  const on = (target: Pick<Holdfast, "query">): Statements => ({
    read: async (text, values) => (await target.query(text, values)).rows,
    write: async (text, values) => (await target.query(text, values)).rowsAffected,
  });
  return {
    ...on(db),
    transaction: (work) => db.transaction((tx) => work(on(tx))),
    end: () => db.close(),
  };
}

/** The API that postgres.js and `Bun.sql` have in common. */
interface Sql {
  unsafe(
    text: string,
    values: Values,
    options: { prepare: boolean },
  ): PromiseLike<readonly unknown[] & { readonly count: number | null }>;
  begin(work: (tx: Pick<Sql, "unsafe">) => Promise<unknown>): Promise<unknown>;
  end(): Promise<void>;
}

/** The bench is type-checked with Node's globals only. */
declare const Bun: { readonly SQL: new (target: DriverSettings) => Sql };

function overSql(sql: Sql): WorkloadDriver {
  const on = (target: Pick<Sql, "unsafe">): Statements => ({
    read: (text, values, isOneOff) => target.unsafe(text, values, { prepare: !isOneOff }),
    write: async (text, values) => (await target.unsafe(text, values, { prepare: true })).count,
  });
  return {
    ...on(sql),
    transaction: (work) => sql.begin((tx) => work(on(tx))),
    end: () => sql.end(),
  };
}

type NamedQuery = (
  text: string,
  values: Values,
  name: string | undefined,
) => PromiseLike<{ readonly rows: readonly unknown[]; readonly rowCount: number | null }>;

/** Assigns a name to each SQL text, because `pg` and Drizzle's driver prepare only named statements. */
function naming({ prepare }: DriverSettings): (query: NamedQuery) => Statements {
  const names = new Map<string, string>();
  const nameOf = (text: string): string | undefined => {
    let name = names.get(text);
    if (name === undefined && prepare) names.set(text, name = `s${names.size}`);
    return name;
  };
  return (query) => ({
    read: async (text, values, isOneOff) =>
      (await query(text, values, isOneOff ? undefined : nameOf(text))).rows,
    write: async (text, values) => (await query(text, values, nameOf(text))).rowCount,
  });
}

async function overDrizzle(target: DriverSettings, pipeline: boolean): Promise<WorkloadDriver> {
  const { createPool } = await import("drizzle-orm-1/postgres/client");
  // `txGuard`, which detects use of the pool inside a transaction, is off because it costs an AsyncLocalStorage.
  const pool = createPool({ ...target, pipeline, txGuard: false });
  const named = naming(target);
  const on = (
    client: {
      query(
        text: string,
        values: Values,
        options: { name?: string; mode: "object" },
      ): ReturnType<NamedQuery>;
    },
  ): Statements =>
    named((text, values, name) =>
      client.query(text, values, name === undefined ? { mode: "object" } : { name, mode: "object" })
    );
  return {
    ...on(pool),
    transaction: (work) => pool.transaction((tx) => work(on(tx))),
    end: () => pool.end(),
  };
}

export async function openPg({ url, max }: DriverSettings, pipeline: boolean): Promise<Pool> {
  const { default: pg } = await import("pg");
  return new pg.Pool({ connectionString: url, max, pipeline, idleTimeoutMillis: 0 });
}

function overPg(pool: Pool, target: DriverSettings): WorkloadDriver {
  const { pipeline } = pool.options;
  const named = naming(target);
  const on = (client: Pool | PoolClient): Statements =>
    named((text, values, name) => client.query({ text, values, name }));
  return {
    ...pipeline ? named(sharingClients(pool)) : on(pool),
    transaction: async (work) => {
      const client = await pool.connect();
      const begun = client.query("begin");
      if (!pipeline) await begun;
      await Promise.all([begun, work(on(client))]);
      await client.query("commit");
      // No rollback is needed: any error ends the process.
      client.release();
    },
    end: () => pool.end(),
  };
}

/**
 * Shares pg's clients between statements, because `pool.query` acquires a client per statement and never pipelines. A
 * statement goes to the client with the fewest statements in flight, and an idle client is released.
 */
function sharingClients(pool: Pool): NamedQuery {
  const slots = Array.from(
    { length: pool.options.max },
    (): { inFlight: number; client?: Promise<PoolClient> | undefined } => ({ inFlight: 0 }),
  );
  return async (text, values, name) => {
    const slot = slots.reduce((least, each) => each.inFlight < least.inFlight ? each : least);
    slot.inFlight++;
    const client = await (slot.client ??= pool.connect());
    const result = await client.query({ text, values, name });
    if (--slot.inFlight === 0) {
      slot.client = undefined;
      client.release();
    }
    return result;
  };
}
