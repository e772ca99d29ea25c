/** An application with a tenant for each request, for every runtime. */

import { type Holdfast, lazySql, sessionPerRequest, sql } from "../../../mod.ts";

const TEXT = "select string_agg(distinct tenant, ',') from doc";
const ARRAYS = { rowMode: "array" } as const;
const NAMES = Array.from({ length: 10 }, (_, n) => `t${n}`);

/** Reads the visible tenants each time the server asks for more. */
export function streamOf(db: Holdfast): ReadableStream<Uint8Array> {
  const reads = [
    () => db.query<string[]>(TEXT, [], ARRAYS),
    () => db.transaction((tx) => tx.query<string[]>(TEXT, [], ARRAYS)),
  ];
  return new ReadableStream({
    async pull(controller) {
      const result = await reads.shift()?.();
      if (result === undefined) controller.close();
      else controller.enqueue(new TextEncoder().encode(`${result.rows.join()};`));
    },
  }, { highWaterMark: 0 });
}

/** The tenants of lazy statements that are made in no session, and then awaited in one, each in another way. */
export async function lazyTenants(db: Holdfast): Promise<Response> {
  type Query = Promise<Record<string, unknown>[]>;
  const ways: ((query: Query) => Query)[] = [
    (query) => query,
    async (query) => await query,
    async (query) => {
      await db.query("select 1");
      return query;
    },
    (query) => db.query("select 1").then(() => query),
    async (query) => (await Promise.all([query, query]))[0],
  ];
  const seen = ways.map(async (use, n) => {
    const query = lazySql(db)`${sql.raw(TEXT)}`;
    const options = { role: "member", settings: { "app.tenant": `t${n}` } };
    return (await db.withSession(() => use(query), options))[0]?.["string_agg"];
  });
  return new Response((await Promise.all(seen)).join(";"));
}

/** The path names the tenant. Half of them get their session from `withSession`. */
export function tenantApp(db: Holdfast): (request: Request) => Promise<Response> {
  const wrapped = sessionPerRequest(db, (_request: Request) => new Response(streamOf(db)), {
    role: "member",
    settings: (request: Request) =>
      Promise.resolve({ "app.tenant": new URL(request.url).pathname.slice(1) }),
  });
  return (request, ...rest) => {
    const tenant = new URL(request.url).pathname.slice(1);
    if (tenant === "lazy") return lazyTenants(db);
    const options = { role: "member", settings: { "app.tenant": tenant } };
    return tenant < "t5"
      ? wrapped(request, ...rest)
      : db.withSession(() => new Response(streamOf(db)), options);
  };
}

export function visitAll(send: (path: string) => Promise<Response>): Promise<string[]> {
  return Promise.all([...NAMES, "lazy"].map(async (name) => await (await send(`/${name}`)).text()));
}

export const VISITED: readonly string[] = [
  ...NAMES.map((name) => `${name};${name};`),
  "t0;t1;t2;t3;t4",
];
