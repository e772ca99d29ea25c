/**
 * Detects platforms that freeze the process between requests: Vercel and AWS Lambda.
 *
 * @module
 */

import type { Invocation } from "../../../src/ports/runtime.ts";
import { epochMs } from "./prerender.ts";

/** The global key of Vercel's request context, which `@vercel/functions` also reads (`get-context.js`). */
const VERCEL_CONTEXT = Symbol.for("@vercel/request-context");

interface VercelContext {
  readonly waitUntil?: (work: Promise<unknown>) => void;
  readonly deadline?: string | number;
}

interface Globals {
  readonly [VERCEL_CONTEXT]?: { get?(): VercelContext | undefined };
  readonly process?: { readonly env?: Readonly<Record<string, string | undefined>> };
  readonly Deno?: { readonly permissions?: { querySync?(what: object): { state: string } } };
}

/** What Vercel provides to the current request, or `undefined` outside one. */
export function vercelContext(): VercelContext | undefined {
  return (globalThis as Globals)[VERCEL_CONTEXT]?.get?.();
}

/** The current Vercel request, or `undefined` outside one. */
export function vercelInvocation(): Invocation | undefined {
  const context = vercelContext();
  if (typeof context?.waitUntil !== "function") return undefined;
  const leftMs = new Date(context.deadline ?? NaN).getTime() - epochMs();
  return {
    waitUntil: (work) => context.waitUntil?.(work),
    leftMs: Number.isNaN(leftMs) ? undefined : leftMs,
  };
}

/** Lambda sets this variable in every runtime (AWS Lambda Developer Guide, "Defined runtime environment variables"). */
const LAMBDA_VARIABLE = "AWS_LAMBDA_FUNCTION_NAME";

/** Whether this process runs on AWS Lambda. Never triggers a permission prompt in Deno. */
export function isLambda(): boolean {
  const { Deno: deno, process } = globalThis as Globals;
  const mayRead = deno === undefined ||
    deno.permissions?.querySync?.({ name: "env", variable: LAMBDA_VARIABLE }).state === "granted";
  return mayRead && Boolean(process?.env?.[LAMBDA_VARIABLE]);
}
