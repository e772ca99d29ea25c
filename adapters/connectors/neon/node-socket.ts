/**
 * Finds the TCP socket of a WebSocket on Node. The WebSocket standard has no `unref()`, so without the socket an idle
 * WebSocket keeps the process alive. Deno and Bun give no access to theirs.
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

/** The messages of two channels (undici docs, "Diagnostics Channel Support"). */
interface Diagnostic {
  readonly request?: { readonly upgrade?: unknown };
  readonly socket?: NodeSocket;
  readonly websocket?: object;
  readonly address?: { readonly port?: number };
}

type Subscribe = (name: string, listener: (message: Diagnostic) => void) => void;

const CHANNELS = ["undici:client:sendHeaders", "undici:websocket:open"];

/** Watches a WebSocket that is connecting. The returned function has to be called, and ends that. */
export function watchForSocket(webSocket: object): () => NodeSocket | undefined {
  if ("Deno" in globalThis || "Bun" in globalThis) return () => undefined;
  const channels = builtinModule<Record<"subscribe" | "unsubscribe", Subscribe>>(
    "diagnostics_channel",
  );
  const upgraded: NodeSocket[] = [];
  let found: NodeSocket[] = [];
  const listener = ({ request, socket, websocket, address }: Diagnostic): void => {
    if (request?.upgrade === "websocket" && socket !== undefined) upgraded.push(socket);
    if (websocket !== webSocket || address?.port === undefined) return;
    found = upgraded.filter(({ localPort }) => localPort === address.port);
  };
  for (const name of CHANNELS) channels?.subscribe?.(name, listener);
  return () => {
    for (const name of CHANNELS) channels?.unsubscribe?.(name, listener);
    const ofPackageWs = (webSocket as { readonly _socket?: NodeSocket | null })._socket;
    const socket = found.length === 1 ? found[0] : ofPackageWs;
    return typeof socket?.unref === "function" ? socket : undefined;
  };
}
