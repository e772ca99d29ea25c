/**
 * A TCP proxy that counts how often somebody waited for the server: each answer that follows a question is one round
 * trip, however many messages went together. The handshake of TCP is not seen; a goodbye has no answer.
 */

import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

/** One connection: its round trips, and what its client has sent, a character for each byte. */
export interface CountedLine {
  count: number;
  sent: string;
}

export class RoundTrips implements AsyncDisposable {
  /** Since it was last set to 0, over all connections. */
  count = 0;
  connections = 0;
  /** The most on one connection, since it was last set to 0. */
  longest = 0;
  /** How long each answer is held back: what a client writes in one turn then always counts once. */
  delayMs = 0;
  #lines: CountedLine[] | undefined;
  readonly #server: Server;
  readonly #open = new Set<Socket>();

  constructor(server: Server, target: number) {
    this.#server = server;
    server.on("connection", (client) => {
      this.connections++;
      const upstream = connect({ host: "127.0.0.1", port: target, noDelay: true });
      let asked = false;
      let own = 0;
      const line = this.#lines && { count: 0, sent: "" };
      if (line) this.#lines?.push(line);
      client.on("data", (chunk: Buffer) => {
        asked = true;
        if (line) line.sent += chunk.toString("latin1");
        upstream.write(chunk);
      });
      const answer = (chunk: Buffer): void => {
        if (asked) this.longest = Math.max(this.longest, ++own);
        if (asked) this.count++;
        if (asked && line) line.count++;
        asked = false;
        client.write(chunk);
      };
      upstream.on(
        "data",
        (chunk: Buffer) =>
          this.delayMs === 0 ? answer(chunk) : setTimeout(answer, this.delayMs, chunk),
      );
      for (const [one, other] of [[client, upstream], [upstream, client]] as const) {
        this.#open.add(one);
        one.on("end", () => other.end());
        one.on("error", () => other.destroy());
        one.on("close", () => {
          this.#open.delete(one);
          other.destroy();
        });
      }
    });
  }

  /** The connections that are opened from now on, up to the next call. */
  record(): readonly CountedLine[] {
    return this.#lines = [];
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** A server's URL, by way of this proxy. */
  via(url: string): string {
    const changed = new URL(url);
    changed.port = String(this.port);
    return changed.href;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#open) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/** Counts what goes to that port of 127.0.0.1. */
export async function countRoundTrips(target: number): Promise<RoundTrips> {
  const server = createServer({ noDelay: true });
  const trips = new RoundTrips(server, target);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return trips;
}
