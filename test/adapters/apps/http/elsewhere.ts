/**
 * Run by runtimes.test.ts on Deno and Bun: serves the HTTP API, sends requests to it, and prints the results.
 *
 * @module
 */

import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast } from "../../../../mod.ts";

type Fetch = (request: Request) => Response | Promise<Response>;

/** The globals of Deno and Bun that this program uses. */
interface ServerGlobals {
  readonly Deno?: {
    readonly args: readonly string[];
    serve(options: object, fetch: Fetch): { readonly addr: { readonly port: number } };
    exit(code: number): never;
  };
  readonly Bun?: { serve(options: { port: number; fetch: Fetch }): { readonly port: number } };
  readonly process: { readonly argv: readonly string[]; exit(code: number): never };
}

const { Deno: deno, Bun: bun, process } = globalThis as unknown as ServerGlobals;
const url = deno?.args[0] ?? process.argv[2] ?? "";
const db = createHoldfast({
  endpoints: [{ id: "a", role: "primary", connector: postgres(url) }],
  alerts: false,
});
const token = newToken();
const { fetch: handle } = holdfastApp(db, {
  tokens: [{ name: "me", hash: await hashToken(token), scopes: ["stats", "read"] }],
  limits: { maxEventLines: 1, maxBodyBytes: 1_000, bodyTimeoutMs: 300 },
});
const fetchIt: Fetch = (request) => handle(request);
const port = deno?.serve({ port: 0, onListen: () => {} }, fetchIt).addr.port ??
  bun?.serve({ port: 0, fetch: fetchIt }).port ?? 0;

function send(path: string, body?: BodyInit): Promise<Response> {
  return fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { authorization: `Bearer ${token}` },
    ...(body === undefined ? {} : { method: "POST", body, duplex: "half" }),
  });
}

const query = (statement: string): Promise<Response> =>
  send("/query", JSON.stringify({ statement }));
const { rows } = await (await query("select 1 as one")).json() as { rows: unknown };
const unending = new ReadableStream<Uint8Array>({
  start: (controller) => controller.enqueue(new TextEncoder().encode("{")),
});
const statuses = [
  (await query("delete from users")).status,
  (await send("/query", "x".repeat(2_000))).status,
  (await send("/query", unending)).status,
];
/** Only one event stream is allowed, so the loop ends only if the runtime detects each reader's disconnect. */
for (let streams = 0; streams < 3;) {
  const { status, body } = await send("/events");
  if (status === 200) streams++;
  await body?.cancel();
}
console.log(JSON.stringify({ rows, statuses }));
(deno ?? process).exit(0);
