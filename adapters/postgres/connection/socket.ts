/**
 * Opens the socket: TCP (or a Unix socket), then TLS, all within the connect's deadline.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { connect, type Socket } from "node:net";
import { connect as connectTls, type TLSSocket } from "node:tls";
import { lineFailure, socketFailure } from "../protocol/failure.ts";
import { MessageWriter } from "../protocol/frontend.ts";
import type { ConnectDeadline } from "./connect-deadline.ts";
import type { Address } from "../config/addresses.ts";
import type { TlsPlan } from "../config/tls.ts";
import { isWorkerd } from "./workerd.ts";

const isBun = "Bun" in globalThis;
const YES = 83; // S
const NO = 78; // N
const ALPN = "postgresql";
/** workerd allocates it for each read. Elsewhere there is one, and a large result takes a few reads (our choice). */
const LANDING_SIZE = isWorkerd ? 65_536 : 262_144;
/** Room for a login's answers and for a few rows (our choice). */
const SMALL_LANDING_SIZE = 4_096;

/**
 * Opens a line. Rejects with a `Failure` in phase `connecting`; nothing stays open then. Where its `data` event has a second
 * argument, only so many bytes of the first are valid. No listener may keep a chunk: it is overwritten or freed.
 */
export async function openSocket(address: Address, deadline: ConnectDeadline): Promise<Socket> {
  const socket = dial(address);
  // A socket without a listener for `error` ends the process.
  socket.on("error", () => {});
  try {
    await next(socket, "connect", deadline);
    deadline.isReached = true;
    return address.tls.on ? await secure(socket, address.tls, deadline) : socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

function dial({ host, port, keepAliveMs, tls }: Address): Socket {
  let room = SMALL_LANDING_SIZE;
  const landed = (size: number, bytes: Uint8Array): boolean => {
    if (size === room) room = LANDING_SIZE;
    const chunk = bytes === shared ? shared : Buffer.from(bytes.buffer, bytes.byteOffset, size);
    socket.emit("data", chunk, size);
    return true;
  };
  // `tls.connect` ignores `onread` for a socket that it wraps. On Bun `onread` only adds copies.
  const reading = tls.on || isBun
    ? {}
    : { onread: { buffer: landing(() => room), callback: landed } };
  const place = host.startsWith("/") ? { path: `${host}/.s.PGSQL.${port}` } : {
    host,
    port,
    noDelay: true,
    keepAlive: keepAliveMs > 0,
    keepAliveInitialDelay: keepAliveMs,
  };
  const socket: Socket = connect({ ...place, ...reading });
  return socket;
}

let shared: Buffer | undefined;

/**
 * The read buffer of all sockets that use `onread`: Node would allocate 64 KiB for each answer, however short.
 * Measured at 1, 32 and 100 callers: 3–14 % more queries per second, 5–14 % less of the client's CPU.
 * A place that does not know `onread` emits `data` of its own accord.
 *
 * workerd detaches the memory that it reads into, and its builds before October 2026 then stop reading: there, each read
 * gets new memory, of which there is little until a read has filled it. Without `onread` it reads 4 KiB at a time.
 */
function landing(room: () => number): Buffer | (() => Uint8Array) {
  if (isWorkerd) return () => new Uint8Array(room());
  return shared ??= Buffer.allocUnsafeSlow(LANDING_SIZE);
}

/** To free smaller chunks gains no measurable rate. */
const MIN_FREED_BYTES = 65_536;

/**
 * Frees a chunk that was read. Bun allocates one for each read, and until the next garbage collection each needs new pages
 * of memory: a fifth of the client's CPU time for a large result (Bun 1.5.0).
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
    const secured = await established(wrap(socket, tls, [ALPN]), deadline);
    if (secured.alpnProtocol === ALPN) return secured;
    // The certificate may be valid for another service of the same host, which must not get the password.
    secured.destroy();
    const message =
      "The server did not agree on PostgreSQL's protocol (ALPN), which direct TLS requires. " +
      "Before PostgreSQL 17, or behind a proxy without it, use sslnegotiation=postgres";
    throw lineFailure("ERR_TLS_ALPN", "connecting", message);
  }
  socket.write(new MessageWriter().sslRequest().take());
  // Wrapped in the very event: workerd reads on right after it, and hands over no line that is read.
  return await next(
    socket,
    "data",
    deadline,
    (bytes) => accepts(bytes, tls) ? established(wrap(socket, tls), deadline) : socket,
  );
}

/** To be called with no await after `wrap`: Deno may finish TLS's handshake before the next microtask (seen with 2.9.6). */
async function established(secured: TLSSocket, deadline: ConnectDeadline): Promise<TLSSocket> {
  try {
    await next(secured, "secureConnect", deadline);
    return secured;
  } catch (error) {
    secured.destroy();
    // workerd says "internal error" for a certificate it does not like, and nothing else.
    if (isWorkerd && socketFailure(error, "connecting").code === undefined) {
      throw lineFailure("TLS_HANDSHAKE", "connecting");
    }
    throw error;
  }
}

/** Whether the server's answer to the request for TLS is yes; throws where no means the end. */
function accepts(bytes: Buffer, tls: TlsPlan & { readonly on: true }): boolean {
  // More than the one byte was put there by someone in between, to be read as if it had been
  // encrypted (CVE-2021-23222).
  if (bytes.length !== 1) throw lineFailure("PROTOCOL", "connecting");
  if (bytes[0] === YES) return true;
  if (bytes[0] !== NO) throw lineFailure("PROTOCOL", "connecting");
  if (tls.orClear) return false;
  throw lineFailure(
    "ERR_TLS_NOT_OFFERED",
    "connecting",
    'The server has no TLS. If the network is trusted, say so with sslmode=disable in the URL, or tls: "disable", and leave out channel_binding=require',
  );
}

function wrap(
  socket: Socket,
  tls: TlsPlan & { readonly on: true },
  protocols?: string[],
): TLSSocket {
  const secured = connectTls({
    ...(isWorkerd ? tls.own : tls.options),
    socket,
    ...(protocols === undefined ? {} : { ALPNProtocols: protocols }),
  });
  return secured.on("error", () => {});
}

/** Waits for one event of a socket; whatever else ends the wait rejects with a `Failure`. */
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
      socket.off(event, came);
      socket.off("error", broke);
      socket.off("close", closed);
    };
    const came = (bytes?: Buffer): void => {
      done();
      try {
        // Without `take` nobody looks at what comes.
        resolve(take?.(bytes ?? Buffer.alloc(0)) as T);
      } catch (error) {
        reject(socketFailure(error, "connecting"));
      }
    };
    const broke = (error: unknown): void => {
      done();
      reject(socketFailure(error, "connecting"));
    };
    const closed = (): void => broke(lineFailure("CONNECTION_CLOSED", "connecting"));
    socket.on(event, came);
    socket.on("error", broke);
    socket.on("close", closed);
    undo = deadline.whenUp(broke);
  });
}

/** The handle of the TCP socket below a TLS socket. */
interface OverTcp {
  readonly _handle?: { readonly _parent?: { readStart?(): void; readStop?(): void } } | null;
}

/** Pauses or resumes a socket. Below a paused TLS socket Deno (2.9.6) reads on, into memory without a limit. */
export function setReading(socket: Socket, isOn: boolean): void {
  socket[isOn ? "resume" : "pause"]();
  if (!("Deno" in globalThis) || socket.destroyed) return;
  (socket as OverTcp)._handle?._parent?.[isOn ? "readStart" : "readStop"]?.();
}

/** How long a goodbye may take before the line is cut. */
const GOODBYE_MS = 1000;

/** Sends a last message, and settles when the line is closed. Never rejects. */
export function sayGoodbye(socket: Socket, last: Buffer): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => socket.destroy(), GOODBYE_MS);
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
    socket.end(last);
  });
}
