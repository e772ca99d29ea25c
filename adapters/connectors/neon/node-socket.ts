/**
 * What Node's WebSocket hides, as the standard demands: its TCP socket, and why it could not connect. Without the socket's
 * `unref()` an idle WebSocket keeps the process alive. Deno and Bun give no access to theirs.
 *
 * @module
 */

import { builtinModule } from "../../shared/runtimes/async-local.ts";

/** The members of `net.Socket` that are used. */
export interface NodeSocket {
  readonly localPort?: number;
  ref(): void;
  unref(): void;
}

/** The messages of the channels (undici docs, "Diagnostics Channel Support"). */
interface Diagnostic {
  readonly request?: { readonly upgrade?: unknown };
  readonly socket?: NodeSocket;
  readonly websocket?: object;
  readonly address?: { readonly port?: number };
  readonly connectParams?: { readonly host?: string };
  readonly error?: unknown;
}

type Subscribe = (name: string, listener: (message: Diagnostic) => void) => void;

/** Watches a WebSocket that is connecting. The returned function has to be called, and ends that. */
export function watchForSocket(webSocket: object): () => NodeSocket | undefined {
  if ("Deno" in globalThis || "Bun" in globalThis) return () => undefined;
  const upgraded: NodeSocket[] = [];
  let found: NodeSocket[] = [];
  const listener = ({ request, socket, websocket, address }: Diagnostic): void => {
    if (request?.upgrade === "websocket" && socket !== undefined) upgraded.push(socket);
    if (websocket !== webSocket || address?.port === undefined) return;
    found = upgraded.filter(({ localPort }) => localPort === address.port);
  };
  const stop = subscribe(["undici:client:sendHeaders", "undici:websocket:open"], listener);
  return () => {
    stop();
    const ofPackageWs = (webSocket as { readonly _socket?: NodeSocket | null })._socket;
    const socket = found.length === 1 ? found[0] : ofPackageWs;
    return typeof socket?.unref === "function" ? socket : undefined;
  };
}

/** Watches the connects to a URL's host. The returned function has to be called, and returns the error of the last failed one. */
export function watchConnectErrors(url: string): () => unknown {
  const { host } = new URL(url);
  let last: unknown;
  const stop = subscribe(["undici:client:connectError"], ({ connectParams, error }) => {
    if (connectParams?.host === host) last = error;
  });
  return () => {
    stop();
    return last;
  };
}

/** Returns the function that unsubscribes. */
function subscribe(names: readonly string[], listener: (message: Diagnostic) => void): () => void {
  const channels = builtinModule<Record<"subscribe" | "unsubscribe", Subscribe>>(
    "diagnostics_channel",
  );
  for (const name of names) channels?.subscribe?.(name, listener);
  return () => {
    for (const name of names) channels?.unsubscribe?.(name, listener);
  };
}
