/**
 * Run by runtimes.test.ts on Deno and on Bun: serves an edge endpoint, asks it, and prints what came of it.
 *
 * @module
 */

import { postgres } from "../../adapters/postgres/mod.ts";
import { hashToken, holdfastApp, newToken } from "../../adapters/http/mod.ts";
import { createHoldfast } from "../../mod.ts";

type Fetch = (request: Request) => Response | Promise<Response>;

/** As much of the two runtimes as is used here. */
interface Places {
  readonly Deno?: {
    readonly args: readonly string[];
    serve(options: object, fetch: Fetch): { readonly addr: { readonly port: number } };
    exit(code: number): never;
  };
  readonly Bun?: { serve(options: { port: number; fetch: Fetch }): { readonly port: number } };
  readonly process: { readonly argv: readonly string[]; exit(code: number): never };
}

const { Deno: deno, Bun: bun, process } = globalThis as unknown as Places;
const url = deno?.args[0] ?? process.argv[2] ?? "";
const db = createHoldfast({
  endpoints: [{ id: "a", role: "primary", connector: postgres(url) }],
  alerts: false,
});
const token = newToken();
const { fetch: answer } = holdfastApp(db, {
  tokens: [{ name: "me", hash: await hashToken(token), scopes: ["stats", "read"] }],
  limits: { maxEventLines: 1, maxBodyBytes: 1_000, bodyTimeoutMs: 300 },
});
const fetchIt: Fetch = (request) => answer(request);
const port = deno?.serve({ port: 0, onListen: () => {} }, fetchIt).addr.port ??
  bun?.serve({ port: 0, fetch: fetchIt }).port ?? 0;

function ask(path: string, body?: BodyInit): Promise<Response> {
  return fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { authorization: `Bearer ${token}` },
    ...(body === undefined ? {} : { method: "POST", body, duplex: "half" }),
  });
}

const query = (statement: string): Promise<Response> =>
  ask("/query", JSON.stringify({ statement }));
const { rows } = await (await query("select 1 as one")).json() as { rows: unknown };
const unending = new ReadableStream<Uint8Array>({
  start: (controller) => controller.enqueue(new TextEncoder().encode("{")),
});
const statuses = [
  (await query("delete from users")).status,
  (await ask("/query", "x".repeat(2_000))).status,
  (await ask("/query", unending)).status,
];
/** Only one line may be open: the next one can follow only if the place heard that its reader is gone. */
for (let lines = 0; lines < 3;) {
  const { status, body } = await ask("/events");
  if (status === 200) lines++;
  await body?.cancel();
}
console.log(JSON.stringify({ rows, statuses }));
(deno ?? process).exit(0);
