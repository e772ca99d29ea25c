/**
 * The WebSocket half of `double.ts`. At any path it passes bytes on, as neondatabase/wsproxy does (`main.go`:
 * `?address=host:port`, binary frames). Whatever address is asked for, it leads to the one server behind.
 */

import type { IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import { errorResponse, type Passage, withProxyLogin } from "./websocket/proxy-login.ts";

/** wsproxy sends what one read of this size returns, whatever the bounds of PostgreSQL's messages (`main.go`). */
const FRAME_BYTES = 32 * 1024;
const MAX_FRAMES = 1_000;

interface Pair {
  readonly client: WebSocket;
  readonly upstream: Socket;
  isSilent: boolean;
}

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
  /** `wsproxy` leaves the login to the server, as PlanetScale does; `neon` takes it over (`proxy-login.ts`). */
  login: "wsproxy" | "neon" = "wsproxy";
  /** The last frames that clients have sent, until a test empties it. Neon's driver sends one for each round trip. */
  readonly frames: Buffer[] = [];
  readonly #cancelKeys = new Map<string, Buffer>();
  protected readonly upstreamPort: number;
  readonly #server = new WebSocketServer({ noServer: true });
  readonly #open: Set<Pair> = new Set();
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

  /** From now on the open WebSockets pass nothing on, as after a NAT has forgotten them. */
  silenceSockets(): void {
    for (const pair of this.#open) pair.isSilent = true;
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
      const upstream = connect(this.upstreamPort, "127.0.0.1").setNoDelay();
      const pair = { client, upstream, isSilent: false };
      if (typeof upgrade === "object") {
        upstream.cork();
        void upgrade.awake.then(() => upstream.uncork());
      }
      this.#open.add(pair);
      const plain = passageOf(pair);
      const isNeon = this.login === "neon";
      const passage = isNeon ? withProxyLogin(plain, this.#cancelKeys) : plain;
      client.on("message", (data: Buffer, isBinary) => {
        // Neon takes only binary frames (`proxy/src/serverless/websocket.rs`).
        if (isNeon && !isBinary) return client.terminate();
        if (this.frames.push(data) > MAX_FRAMES) this.frames.shift();
        passage.toServer(data);
      });
      client.on("close", () => {
        this.#open.delete(pair);
        upstream.destroy();
      });
      client.on("error", () => {});
      upstream.on("data", passage.toClient);
      // wsproxy sends no close frame if its dial fails (`HandleWS`).
      let end = (): void => client.terminate();
      upstream.on("connect", () => end = () => client.close(1000, "TCP connection is closed"));
      upstream.on("close", () => end());
      upstream.on("error", () => {});
    });
  }
}

function passageOf(pair: Pair): Passage {
  return {
    toServer: (bytes) => void (pair.isSilent || pair.upstream.write(bytes)),
    toClient: (bytes) => {
      for (let at = 0; at < bytes.length && !pair.isSilent; at += FRAME_BYTES) {
        pair.client.send(bytes.subarray(at, at + FRAME_BYTES));
      }
    },
  };
}
