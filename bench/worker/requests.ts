/**
 * The kinds of request that every Worker of the `worker` benchmark serves, independent of the driver.
 *
 * @module
 */

/** The table's name, which also distinguishes a request's statements from a driver's internal queries. */
export const TABLE = "counters";

export const CREATE_TABLE: string =
  `create table ${TABLE} as select id, 0 as total, now() as changed_at from generate_series(1, 3) id`;

const SELECT = `select total, changed_at from ${TABLE} where id = $1`;
const UPDATE = `update ${TABLE} set total = total + 1 where id = $1`;
const THREE = [1, 2, 3];

/** Runs a statement, and resolves to its rows. */
export type Query = (text: string, params: number[]) => Promise<readonly unknown[]>;

/** A driver, as one request uses it. */
export interface Database {
  readonly query: Query;
  transaction(work: (query: Query) => Promise<unknown>): Promise<unknown>;
  /** Runs the statement once per parameter list, atomically, by the driver's fastest method. */
  batch(text: string, params: number[][]): Promise<unknown>;
  /** Closes the connection at the end of a request, if the driver requires that. */
  end?(): Promise<unknown>;
}

/** A driver that is only measured with a read. */
export function singleStatements(query: Query): Database {
  const refuse = (): Promise<never> => Promise.reject(new Error("This Worker has no transactions"));
  return { query, transaction: refuse, batch: refuse };
}

async function read(query: Query, id: number): Promise<void> {
  const rows = await query(SELECT, [id]);
  if (rows.length !== 1) throw new Error(`Counter ${id}: got ${rows.length} rows`);
}

export type RequestKind =
  | "a read"
  | "a write"
  | "three reads at once"
  | "a transaction of two statements"
  | "a batch of three writes";

/** The implementation of each kind of request, in the order of the report. */
export const REQUESTS: Readonly<Record<RequestKind, (database: Database) => Promise<unknown>>> = {
  "a read": ({ query }) => read(query, 1),
  "a write": ({ query }) => query(UPDATE, [1]),
  "three reads at once": ({ query }) => Promise.all(THREE.map((id) => read(query, id))),
  "a transaction of two statements": (database) =>
    database.transaction(async (query) => {
      await read(query, 1);
      await query(UPDATE, [1]);
    }),
  "a batch of three writes": (database) => database.batch(UPDATE, THREE.map((id) => [id])),
};

/** A Worker's default export. */
export interface BenchWorker {
  fetch(request: Request, env: { DATABASE_URL: string }, ctx: ExecutionContext): Promise<Response>;
}

/** Creates a Worker that runs the request named by `?kind=` and then responds with 204. */
export function workerOver(open: (url: string) => Database): BenchWorker {
  return {
    async fetch(request, env, ctx) {
      const database = open(env.DATABASE_URL);
      await REQUESTS[new URL(request.url).searchParams.get("kind") as RequestKind](database);
      if (database.end !== undefined) ctx.waitUntil(database.end());
      return new Response(null, { status: 204 });
    },
  };
}
