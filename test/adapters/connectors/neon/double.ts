/**
 * Neon's protocols in front of a real PostgreSQL: `/sql` by HTTP (`sql.ts`), and a WebSocket (`relay.ts`).
 *
 * ```ts
 * await using double = await startDouble(cluster.primary.port);
 * const connector = neon(double.options());
 * double.fault = { kind: "answer", status: 503, body: "overloaded" };
 * ```
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { ORDINARY } from "../../../support/cluster/roles.ts";
import { ANSWERS } from "./proxy/answers.ts";
import { IdleConnections } from "./proxy/connections.ts";
import { Relay } from "./relay.ts";
import { type Answered, runSql } from "./sql.ts";

/** What goes wrong, for every request from then on. */
export type Fault =
  | { readonly kind: "none" }
  /** Answers so; `ran`: after the statement was run. */
  | {
    readonly kind: "answer";
    readonly status: number;
    readonly body: string;
    readonly headers?: Readonly<Record<string, string>>;
    readonly ran?: boolean;
  }
  /** Cuts the connection: before the statement runs, after it, or in the middle of the answer. */
  | { readonly kind: "drop"; readonly when: "before" | "after" | "midAnswer" }
  /** Takes the request and says nothing for ever. */
  | { readonly kind: "blackHole" }
  /** Answers once `release` is called. A compute that wakes up is that. */
  | { readonly kind: "asleep"; readonly awake: Promise<unknown> };

/** A running double. */
export class Double extends Relay implements AsyncDisposable {
  /** For requests by HTTP. */
  fault: Fault = { kind: "none" };
  /** How many requests came. */
  requests = 0;
  /** What they held, until a test empties it. */
  readonly bodies: string[] = [];
  /** Cancelled because the client had gone. */
  cancelled = 0;
  /** Whether requests share connections. As in `proxy/src/binary/proxy.rs`, by default only those that ask for it do. */
  reusesConnections = false;
  readonly #idle = new IdleConnections();
  readonly port: number;
  readonly #server: Server;

  constructor(server: Server, port: number, upstreamPort: number) {
    super(upstreamPort);
    this.#server = server;
    this.port = port;
  }

  /** Options of `neon()` for what is behind it. */
  options(user: string = ORDINARY, password = "pw", database = "postgres"): {
    readonly url: string;
    readonly sqlUrl: string;
    readonly webSocketUrl: string;
  } {
    return {
      url: `postgres://${user}:${password}@ep-double.local/${database}`,
      sqlUrl: `http://127.0.0.1:${this.port}/sql`,
      webSocketUrl: `ws://127.0.0.1:${this.port}/v2`,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  close(): Promise<void> {
    this.closeRelay();
    this.#idle.close();
    this.#server.closeAllConnections();
    return new Promise((resolve) => void this.#server.close(() => resolve()));
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.requests++;
    const { fault } = this;
    const body = await bodyOf(request);
    this.bodies.push(body);
    if (fault.kind === "blackHole") return;
    if (fault.kind === "asleep") await fault.awake;
    if (fault.kind === "drop" && fault.when === "before") return void request.socket.destroy();
    if (fault.kind === "answer" && fault.ran !== true) return send(response, fault);
    // It told so before anybody listened.
    if (response.destroyed) return void this.cancelled++;
    if (request.url?.split("?")[0] !== "/sql") return send(response, ANSWERS.wrongPath);
    const reuses = this.reusesConnections || request.headers["neon-pool-opt-in"] === "true";
    const job = runSql(this.upstreamPort, request.headers, body, reuses ? this.#idle : undefined);
    response.on("close", () => {
      if (response.writableFinished || response.headersSent) return;
      this.cancelled++;
      // The server may be gone by then.
      void job.cancel().catch(() => {});
    });
    const answered = await job.answer;
    if (fault.kind === "answer") return send(response, fault);
    if (fault.kind === "drop") {
      if (fault.when === "midAnswer") {
        response.writeHead(answered.status, { "content-length": String(answered.body.length) });
        await new Promise((resolve) => response.write(answered.body.slice(0, 20), resolve));
      }
      request.socket.resetAndDestroy();
      return;
    }
    send(response, answered);
  }
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const parts: Buffer[] = [];
  for await (const part of request) parts.push(part as Buffer);
  return Buffer.concat(parts).toString("utf8");
}

function send(response: ServerResponse, { status, headers = {}, body }: Answered): void {
  if (response.destroyed) return;
  response.writeHead(status, headers);
  response.end(body);
}

/** Starts a double of a Neon endpoint over the server at `upstreamPort`. */
export async function startDouble(upstreamPort: number): Promise<Double> {
  const server = createServer();
  // Only the client closes idle connections: on a busy machine the server would close one as it is reused.
  server.keepAliveTimeout = 0;
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  const double = new Double(server, port, upstreamPort);
  server.on(
    "request",
    (request, response) => void double.answer(request, response).catch(() => {}),
  );
  server.on("upgrade", (request, line, head) => double.relay(request, line, head));
  return double;
}
