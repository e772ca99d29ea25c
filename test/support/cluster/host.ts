/**
 * A host that can be lost: a TCP proxy whose port then drops packets. A frozen server or `TcpProxy` cannot play that,
 * because the kernel still accepts their connects.
 *
 * The proxy is a process of its own. When it is stopped and its accept queue is full, the kernel drops each SYN.
 *
 * @module
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import process from "node:process";
import { freePort } from "./place.ts";
import { isStopped } from "./processes.ts";
import { until } from "./wait.ts";

const BACKLOG = 32;

const PROXY = `const net = require("node:net"), [port, target] = process.argv.slice(1).map(Number);
  net.createServer({ noDelay: true }, (client) => {
    const server = net.connect({ port: target, host: "127.0.0.1", noDelay: true });
    for (const [from, to] of [[client, server], [server, client]]) from.on("error", () => to.destroy()).pipe(to);
  }).listen({ port, host: "127.0.0.1", backlog: ${BACKLOG} }, () => console.log("listening"));
  process.stdin.on("end", () => process.exit()).resume();`;

export class Host implements Disposable {
  readonly port: number;
  readonly #proxy: ChildProcess;
  #queued: Socket[] = [];

  constructor(port: number, proxy: ChildProcess) {
    this.port = port;
    this.#proxy = proxy;
  }

  /** A server's URL, by way of this host. */
  via(url: string): string {
    return Object.assign(new URL(url), { hostname: "127.0.0.1", port: this.port }).href;
  }

  /** From now on a connect gets no answer, and open connections are silent. */
  async lose(): Promise<void> {
    this.#proxy.kill("SIGSTOP");
    await until(() => isStopped(this.#proxy.pid ?? 0), { what: "the host's proxy to stop" });
    // Linux queues one more than the backlog. Connects of others may have taken some of that room.
    this.#queued = Array.from(
      { length: BACKLOG + 1 },
      () => connect(this.port, "127.0.0.1").on("error", () => {}),
    );
    await Promise.any(this.#queued.map((socket) => once(socket, "connect")));
  }

  /** Packets arrive again. A pending connect succeeds when its SYN is next sent. */
  recover(): void {
    this.#proxy.kill("SIGCONT");
    for (const socket of this.#queued.splice(0)) socket.destroy();
  }

  [Symbol.dispose](): void {
    this.recover();
    this.#proxy.kill("SIGKILL");
  }
}

/** Starts a host on a free port of 127.0.0.1, in front of the port there. */
export async function startLosableHost(target: number): Promise<Host> {
  const port = await freePort();
  const proxy = spawn(process.execPath, ["-e", PROXY, `${port}`, `${target}`], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  await once(proxy.stdout, "data");
  return new Host(port, proxy);
}

/** Other systems refuse a connect when the accept queue is full. */
export function whyNoHost(): string | undefined {
  return process.platform === "linux" ? undefined : "(skipped: only Linux drops these packets)";
}
