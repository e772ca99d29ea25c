/** Serves a handler of the Fetch API on Node, Deno or Bun. */

type Handler = (request: Request) => Promise<Response>;

interface Server {
  readonly port: number;
  stop(): unknown;
}

interface Runtimes {
  readonly Bun?: { serve(options: object): Server };
  readonly Deno?: {
    serve(options: object, handler: unknown): { addr: { port: number }; shutdown(): unknown };
  };
}

/** By the runtime's own server, if it has one for the Fetch API. */
function start(handler: Handler): Server | undefined {
  const { Bun: bun, Deno: deno } = globalThis as unknown as Runtimes;
  const place = { hostname: "127.0.0.1", port: 0 };
  if (deno === undefined) return bun?.serve({ ...place, fetch: handler });
  const started = deno.serve({ ...place, onListen: () => {} }, handler);
  return { port: started.addr.port, stop: () => started.shutdown() };
}

export function serve(handler: Handler): {
  readonly send: (path: string, init?: RequestInit) => Promise<Response>;
  readonly stop: () => unknown;
} {
  const server = start(handler);
  return {
    send: (path, init) =>
      server === undefined
        ? handler(new Request(`https://shop.example${path}`, init))
        : fetch(`http://127.0.0.1:${server.port}${path}`, init),
    stop: () => server?.stop(),
  };
}
