/**
 * What the double does instead of its work.
 */

import type { IncomingMessage, ServerResponse } from "node:http";

/** A fault, for statements that match `on` (all without it), so many `times` (for ever without it). */
export type Fault =
  & { readonly on?: RegExp; readonly times?: number }
  & (
    /** An answer that comes instead of the work. */
    | {
      readonly kind: "answer";
      readonly status: number;
      readonly body: string;
      readonly headers?: Record<string, string>;
    }
    /** An error of Vitess, with the session as Vitess leaves it. With `works` the statement has run. */
    | {
      readonly kind: "error";
      readonly message: string;
      readonly code?: string;
      readonly works?: boolean;
    }
    /** The work is done, the answer is cut off after so many bytes (0: nothing but the end of the line). */
    | { readonly kind: "drop"; readonly afterBytes: number }
    /** The line ends before the work. */
    | { readonly kind: "reset" }
    /** Nothing, for ever; with `works` after the work was done. */
    | { readonly kind: "black hole"; readonly works?: boolean }
    /** Late by so much. */
    | { readonly kind: "delay"; readonly ms: number }
  );

/** Cloudflare's page, shortened. */
export function cloudflarePage(status: number): Fault {
  return {
    kind: "answer",
    status,
    headers: { "content-type": "text/html", server: "cloudflare" },
    body:
      `<!DOCTYPE html><html><head><title>psdb.cloud | ${status}: Web server is down</title></head></html>`,
  };
}

/** An error with an explicit code, which ps-http-sim sends. Captured responses have none: see `vitessError`. */
export function apiError(code: string, message: string): Fault {
  return { kind: "error", code, message };
}

/**
 * A message of `vttablet.ts`, by default for every statement that needs a tablet. vtgate answers BEGIN and USE itself,
 * and a ROLLBACK always ends the session's transaction (go/vt/vtgate/tx_conn.go, engine/update_target.go).
 */
export function vitessError(
  message: string,
  on: RegExp = /^(?!begin|start transaction|set transaction|rollback$|use )/i,
): Fault {
  return { kind: "error", message, on };
}

/** Cuts the line. */
export function cut(request: IncomingMessage, response: ServerResponse): void {
  response.destroy();
  request.socket.destroy();
}
