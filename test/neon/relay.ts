/**
 * The WebSocket half of `double.ts`. At any path it passes bytes on, as neondatabase/wsproxy does (`main.go`:
 * `?address=host:port`, binary frames). Whatever address is asked for, it leads to the one server behind.
 */

import type { IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";

export class Relay {
  /**
   * For WebSockets that are opened: `refuse`: answers 503; `blackHole`: never answers; `garbage`: other bytes;
   * `awake`: open at once, and passes nothing on before the compute behind is awake; `says`: refuses the login with
   * a word of the proxy's own (neondatabase/neon, `proxy/src/stream.rs`: an ERROR, whose code is always XX000).
   */
  upgrade:
    | "none"
    | "refuse"
    | "blackHole"
    | "garbage"
    | { readonly awake: Promise<unknown> }
    | { readonly says: string } = "none";
  /** How many WebSockets were asked for. */
  sockets = 0;
  protected readonly upstreamPort: number;
  readonly #server = new WebSocketServer({ noServer: true });
  readonly #open: Set<{ readonly client: WebSocket; readonly upstream: Socket }> = new Set();
  readonly #held: Set<Socket | Duplex> = new Set();

  constructor(upstreamPort: number) {
    this.upstreamPort = upstreamPort;
  }

  /** Ends every WebSocket that is open, as a network does: without a word. */
  cutSockets(): void {
    for (const { client } of this.#open) client.terminate();
  }

  /** Ends what is behind them: the relay closes properly. */
  cutUpstreams(): void {
    for (const { upstream } of this.#open) upstream.destroy();
  }

  /** How many WebSockets are open. */
  get open(): number {
    return this.#open.size;
  }

  protected closeRelay(): void {
    this.cutSockets();
    for (const held of this.#held) held.destroy();
  }

  relay(request: IncomingMessage, line: Duplex, head: Buffer): void {
    this.sockets++;
    this.#held.add(line);
    line.on("error", () => {});
    if (this.upgrade === "blackHole") return;
    if (this.upgrade === "refuse") {
      line.end(
        "HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\nconnection: close\r\n\r\n",
      );
      return;
    }
    this.#server.handleUpgrade(request, line, head, (client) => {
      if (this.upgrade === "garbage") {
        return client.send(Buffer.from([255, 0, 0, 0, 4]));
      }
      const { upgrade } = this;
      if (typeof upgrade === "object" && "says" in upgrade) {
        client.once("message", () => {
          client.send(errorResponse(upgrade.says));
          client.close();
        });
        return;
      }
      const upstream = connect(this.upstreamPort, "127.0.0.1");
      const pair = { client, upstream };
      if (typeof upgrade === "object") {
        upstream.cork();
        void upgrade.awake.then(() => upstream.uncork());
      }
      this.#open.add(pair);
      client.on("message", (data: Buffer) => upstream.write(data));
      client.on("close", () => {
        this.#open.delete(pair);
        upstream.destroy();
      });
      client.on("error", () => {});
      upstream.on("data", (data) => client.send(data));
      upstream.on("close", () => client.close());
      upstream.on("error", () => client.close());
    });
  }
}

/** PostgreSQL's message (its manual, "Message Formats"). */
function errorResponse(message: string): Buffer {
  const fields = Buffer.from(`SERROR\0CXX000\0M${message}\0\0`);
  const head = Buffer.from("E\0\0\0\0");
  head.writeInt32BE(4 + fields.length, 1);
  return Buffer.concat([head, fields]);
}
