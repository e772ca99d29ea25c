/** An application with a tenant for each request, for every runtime. */

import { type Holdfast, sessionPerRequest } from "../../../mod.ts";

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

/** The path names the tenant. Half of them get their session from `withSession`. */
export function tenantApp(db: Holdfast): (request: Request) => Promise<Response> {
  const wrapped = sessionPerRequest(db, (_request: Request) => new Response(streamOf(db)), {
    role: "member",
    settings: (request: Request) =>
      Promise.resolve({ "app.tenant": new URL(request.url).pathname.slice(1) }),
  });
  return (request, ...rest) => {
    const tenant = new URL(request.url).pathname.slice(1);
    const options = { role: "member", settings: { "app.tenant": tenant } };
    return tenant < "t5"
      ? wrapped(request, ...rest)
      : db.withSession(() => new Response(streamOf(db)), options);
  };
}

export function visitAll(send: (path: string) => Promise<Response>): Promise<string[]> {
  return Promise.all(NAMES.map(async (name) => await (await send(`/${name}`)).text()));
}

export const VISITED: readonly string[] = NAMES.map((name) => `${name};${name};`);
