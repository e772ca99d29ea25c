/**
 * Opens the socket: TCP (or a Unix socket), then TLS, all within the connect's deadline.
 *
 * @module
 */

import type { ConnectSlot } from "../../../../src/ports/connect-slots.ts";
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { builtinModule } from "../../../shared/runtimes/async-local.ts";
import { connectFailure, socketFailure } from "../../../shared/postgres/protocol/failure.ts";
import { MessageWriter } from "../../../shared/postgres/protocol/frontend.ts";
import { nodeModule } from "../../../shared/postgres/protocol/node-modules.ts";
import type { ConnectDeadline } from "../../../shared/postgres/connecting/connect-deadline.ts";
import type { Address } from "../../../shared/postgres/config/addresses.ts";
import type { TlsPlan } from "../../../shared/postgres/config/tls.ts";
import { type NativeSockets, WORKER_READ_BYTES, WorkerSocket } from "./worker-socket.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { refuseIgnoredOptions } from "../../../shared/postgres/connecting/ignored-tls.ts";
import { checkChain } from "./deno-chain.ts";
import { SSL_ACCEPTED, SSL_DECLINED } from "../../../shared/postgres/protocol/codes.ts";
import { CLOSE_TIMEOUT_MS, MIN_FREED_BYTES, READ_BUFFER_BYTES } from "./limits.ts";

const isBun = "Bun" in globalThis;
const ALPN = "postgresql";

/**
 * Opens a socket. On error, closes it and rejects with a `Failure` in phase `connecting`. If a `data` event has a
 * second argument, that is the number of valid bytes in the chunk. Listeners must not keep a chunk, because it is
 * overwritten or freed.
 */
export async function openSocket(
  address: Address,
  deadline: ConnectDeadline,
  isRepeated = false,
): Promise<Socket> {
  if (address.tls.on) refuseIgnoredOptions(address.tls.options);
  deadline.onProgress();
  const slot = deadline.takeSlot("socket", `${address.host}:${address.port}`);
  if (slot?.queued) await deadline.awaitSlot(slot);
  const socket = dialIn(slot, address);
  let isConnected = false;
  // A socket without a listener for `error` ends the process.
  socket.on("error", () => {});
  try {
    await next(socket, "connect", deadline);
    deadline.isReached = isConnected = true;
    if (!isRepeated && !(socket instanceof WorkerSocket) && failedAddresses.delete(address)) {
      socket.destroy();
      return await openSocket(address, deadline);
    }
    return address.tls.on ? await secure(socket, address.tls, deadline) : socket;
  } catch (error) {
    socket.destroy();
    const isUnexplained = !isConnected && socketFailure(error).code === undefined;
    if (!(isUnexplained && socket instanceof WorkerSocket)) throw error;
    failedAddresses.add(address);
    return await openSocket(address, deadline, true);
  }
}

/** A socket that is destroyed before it has connected emits `close` only when workerd's connect has ended. */
function dialIn(slot: ConnectSlot | undefined, address: Address): Socket {
  const release = (): void => slot?.release();
  try {
    const socket = address.dial?.() ?? dialInWorker(address) ?? dial(address);
    if (slot) socket.on("connect", release).on("error", release).on("close", release);
    return socket;
  } catch (error) {
    release();
    throw error;
  }
}

/**
 * Only `node:net` learns from workerd why a connect failed, and failover needs `ECONNREFUSED`. So an address uses
 * `node:net` from a failed connect, which is made again, until a later one succeeds. That is made again too, because only
 * a `WorkerSocket` works in a critical section.
 */
const failedAddresses = new WeakSet<Address>();

/** Leaves the user's TLS options and Unix sockets to Node's modules, which know what workerd supports. */
function dialInWorker(address: Address): Socket | undefined {
  const { host, port, tls } = address;
  if (!isWorkerd || failedAddresses.has(address) || host.startsWith("/")) return undefined;
  if (tls.on && !Object.entries(tls.own).every((option) => changesNothing(option, host))) {
    return undefined;
  }
  // An import would have to be marked as external in every bundler.
  const connect = builtinModule<NativeSockets>("cloudflare:sockets")?.connect;
  return connect && new WorkerSocket(connect, host, port) as unknown as Socket;
}

/** workerd always verifies the certificate for the host. A `ca` that was not refused is empty. */
function changesNothing([name, value]: [string, unknown], host: string): boolean {
  if (name === "servername") return value === host;
  return name === "ca" || (name === "rejectUnauthorized" && value === true);
}

function dial({ host, port, keepAliveMs, tls }: Address): Socket {
  let bufferSize = WORKER_READ_BYTES.first;
  const onRead = (size: number, bytes: Uint8Array): boolean => {
    if (size === bufferSize) bufferSize = WORKER_READ_BYTES.later;
    const chunk = bytes === shared ? shared : Buffer.from(bytes.buffer, bytes.byteOffset, size);
    socket.emit("data", chunk, size);
    return true;
  };
  // `tls.connect` ignores `onread` for a socket that it wraps. On Bun `onread` only adds copies.
  const reading = tls.on || isBun
    ? {}
    : { onread: { buffer: readBuffer(() => bufferSize), callback: onRead } };
  const destination = host.startsWith("/") ? { path: `${host}/.s.PGSQL.${port}` } : {
    host,
    port,
    noDelay: true,
    keepAlive: keepAliveMs > 0,
    keepAliveInitialDelay: keepAliveMs,
  };
  let socket: Socket;
  try {
    socket = nodeModule("net").connect({ ...destination, ...reading });
  } catch (error) {
    // Deno 2.5 and earlier refuse `onread`.
    if (socketFailure(error).code !== "ERR_NOT_IMPLEMENTED") throw error;
    socket = nodeModule("net").connect(destination);
  }
  return socket;
}

let shared: Buffer | undefined;

/**
 * The read buffer that all sockets with `onread` share. Node would otherwise allocate 64 KiB for each response.
 * Measured at 1, 32 and 100 callers: 3–14 % more queries per second, 5–14 % less client CPU. A runtime without `onread`
 * emits `data` as usual.
 *
 * workerd detaches the buffer that it reads into, and builds before October 2026 then stop reading. So each read there
 * gets a new buffer, which stays small until a read fills it. Without `onread`, workerd reads 4 KiB at a time.
 */
function readBuffer(bufferSize: () => number): Buffer | (() => Uint8Array) {
  if (isWorkerd) return () => new Uint8Array(bufferSize());
  return shared ??= Buffer.allocUnsafeSlow(READ_BUFFER_BYTES);
}

/**
 * On Bun, frees a large chunk as soon as it has been processed. Bun allocates a chunk per read, and would otherwise
 * need new memory pages for each until the next garbage collection. Those pages cost a fifth of the client's CPU time
 * for a large result (Bun 1.5.0).
 */
export function freeChunk(chunk: Buffer): void {
  if (!isBun || chunk.length < MIN_FREED_BYTES || chunk.length !== chunk.buffer.byteLength) return;
  (chunk.buffer as { transfer?(length: number): unknown }).transfer?.(0);
}

async function secure(
  socket: Socket,
  tls: TlsPlan & { readonly on: true },
  deadline: ConnectDeadline,
): Promise<Socket> {
  if (tls.direct && !isWorkerd) {
    const secured = await handshake(socket, tls, deadline, [ALPN]);
    if (secured.alpnProtocol === ALPN) return secured;
    // Without ALPN, the peer may be another service with a valid certificate, which must not get the password.
    secured.destroy();
    const message =
      "The server did not agree on PostgreSQL's protocol (ALPN), which direct TLS requires. " +
      "Before PostgreSQL 17, or behind a proxy without it, use sslnegotiation=postgres";
    throw connectFailure("ERR_TLS_ALPN", message);
  }
  socket.write(new MessageWriter().sslRequest().take());
  // Start TLS synchronously in the event: workerd begins its next read right after, and cannot upgrade a socket with a
  // pending read.
  return await next(
    socket,
    "data",
    deadline,
    (bytes) => accepts(bytes, tls) ? handshake(socket, tls, deadline) : socket,
  );
}

async function handshake(
  socket: Socket,
  tls: TlsPlan & { readonly on: true },
  deadline: ConnectDeadline,
  protocols?: string[],
): Promise<TLSSocket> {
  const own: unknown = socket;
  let secured = socket as TLSSocket;
  if (own instanceof WorkerSocket) own.startTls();
  else {
    secured = nodeModule("tls").connect({
      ...(isWorkerd ? tls.own : tls.options),
      socket,
      ...(protocols && { ALPNProtocols: protocols }),
    }).on("error", () => {});
  }
  try {
    // No await may come before this one: Deno (2.9.6) may emit `secureConnect` before the next microtask.
    await next(secured, "secureConnect", deadline);
    if ("Deno" in globalThis) await checkChain(secured, tls.options);
    return secured;
  } catch (error) {
    secured.destroy();
    // workerd reports a rejected certificate only as "internal error".
    if (isWorkerd && socketFailure(error).code === undefined) {
      throw connectFailure("TLS_HANDSHAKE");
    }
    throw error;
  }
}

/** Whether the server accepted the SSLRequest. Throws if it declined and plaintext is not allowed. */
function accepts(bytes: Buffer, tls: TlsPlan & { readonly on: true }): boolean {
  // Extra bytes may have been injected by an attacker, to be read as if they were encrypted (CVE-2021-23222).
  if (bytes.length !== 1) throw connectFailure("PROTOCOL");
  if (bytes[0] === SSL_ACCEPTED) return true;
  if (bytes[0] !== SSL_DECLINED) throw connectFailure("PROTOCOL");
  if (tls.orClear) return false;
  throw connectFailure(
    "ERR_TLS_NOT_OFFERED",
    'The server has no TLS. If the network is trusted, use sslmode=disable in the URL, or tls: "disable", and remove any channel_binding=require',
  );
}

/** Waits for one socket event. Rejects with a `Failure` on error, close or timeout. */
function next<T = void>(
  socket: Socket,
  event: "connect" | "secureConnect" | "data",
  deadline: ConnectDeadline,
  take?: (bytes: Buffer) => T,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let undo = (): void => {};
    const done = (): void => {
      undo();
      socket.off(event, onEvent);
      socket.off("error", onError);
      socket.off("close", closed);
    };
    const onEvent = (bytes: Buffer): void => {
      done();
      deadline.onProgress();
      try {
        // Without `take`, `T` is `void`.
        resolve(take?.(bytes) as T);
      } catch (error) {
        reject(socketFailure(error));
      }
    };
    const onError = (error: unknown): void => {
      done();
      reject(socketFailure(error));
    };
    const closed = (): void => onError(connectFailure("CONNECTION_CLOSED"));
    socket.on(event, onEvent);
    socket.on("error", onError);
    socket.on("close", closed);
    undo = deadline.onExpiry(onError);
  });
}

/** The handle of the TCP socket below a TLS socket. */
interface OverTcp {
  readonly _handle?: { readonly _parent?: { readStart?(): void; readStop?(): void } } | null;
}

/** Pauses or resumes a socket. Deno (2.9.6) keeps buffering TCP data below a paused TLS socket, so stop that too. */
export function setReading(socket: Socket, isOn: boolean): void {
  socket[isOn ? "resume" : "pause"]();
  if (!("Deno" in globalThis) || socket.destroyed) return;
  (socket as OverTcp)._handle?._parent?.[isOn ? "readStart" : "readStop"]?.();
}

/** Sends a last message, and resolves when the socket is closed. Never rejects. */
export function closeGracefully(socket: Socket, last: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => socket.destroy(), CLOSE_TIMEOUT_MS);
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
    socket.end(last);
  });
}
