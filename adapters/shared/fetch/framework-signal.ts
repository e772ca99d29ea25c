/**
 * Recognises the errors that a framework's `fetch` throws for control flow, before any request is sent. Next.js throws
 * such an error when a page fetches uncached data during prerendering. If the error reaches Next.js unchanged, the page
 * is rendered per request instead (vercel/next.js, `unstable-rethrow.server.ts`).
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";

const REACT_POSTPONE = Symbol.for("react.postpone");

/** Returns a failure that passes a control-flow error to the caller unchanged, or `undefined` for other errors. */
export function frameworkSignal(error: unknown): Failure | undefined {
  if (!(error instanceof Error)) return undefined;
  const { digest, $$typeof: kind } = error as { readonly digest?: unknown; $$typeof?: unknown };
  if (typeof digest !== "string" && kind !== REACT_POSTPONE) return undefined;
  return new Failure({
    origin: "client",
    phase: "connecting",
    message: "The framework aborted the render that ran the statement",
    connection: "usable",
    judged: { kind: "aborted", scope: "client", executed: "no" },
    passOn: error,
  });
}
