import type { Hono } from "hono";

/** Serves the application on the runtime's own server, and returns the port. */
export async function serveHono(app: Hono): Promise<number> {
  const options = { hostname: "127.0.0.1", port: 0, fetch: app.fetch, onListen() {} };
  const own = Reflect.get(globalThis, "Deno") ?? Reflect.get(globalThis, "Bun");
  const server = own?.serve(options, app.fetch);
  if (server) return (server.addr ?? server).port;
  const { serve: onNode } = await import("@hono/node-server");
  return await new Promise((resolve) => onNode(options, (address) => resolve(address.port)));
}
