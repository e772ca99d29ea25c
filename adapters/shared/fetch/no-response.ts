/**
 * Classifies HTTP requests that got no usable response. The errors of `fetch` differ between runtimes, and only a few
 * of them prove that the request was not sent.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import { connectionFailure } from "../postgres/protocol/failure.ts";
import { frameworkSignal } from "./framework-signal.ts";
import { requestLimit } from "../runtimes/request-limit.ts";

/**
 * Error codes of Node, Deno, undici and Bun which mean that no connection was established, or that the TLS handshake
 * failed. Other errors of TLS, such as a damaged record, may also come after the request.
 */
const NOT_CONNECTED =
  /^(ECONNREFUSED|ConnectionRefused|FailedToOpenSocket|ENOTFOUND|EAI_.*|EHOSTUNREACH|ENETUNREACH|EADDRNOTAVAIL|EMFILE|ENFILE|UND_ERR_CONNECT_TIMEOUT|ERR_SOCKET_CONNECTION_TIMEOUT|ERR_INVALID_URL|ERR_ACCESS_DENIED|ERR_TLS_.*|.*CERT.*|UNABLE_TO_VERIFY_LEAF_SIGNATURE|HOSTNAME_MISMATCH|INVALID_CA|DNS.*|ERR_SSL_.*(HANDSHAKE_FAILURE|PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL|UNRECOGNIZED_NAME))$/;

/**
 * Matches the message of a failed socket read or write. An established connection that loses its route or address can
 * also fail with a `NOT_CONNECTED` code, and then the request may have been sent.
 */
const ON_OPEN_CONNECTION = /\b(?:read|write) E[A-Z]+\b/;

/**
 * Matches connect errors whose code does not show the phase, as `ETIMEDOUT` does not: Node's system call and TLS
 * handshake, Bun's TLS handshake, Deno's connect (from its HTTP library, hyper), and a port that `fetch` blocks.
 */
const NOT_CONNECTED_MESSAGES =
  /\b(?:connect|getaddrinfo) E[A-Z]|before secure TLS connection|TLS handshake failed|client error \(Connect\)|bad port/;

/** Maps runtime-specific error codes to the system error codes that the core classifies. */
const CODE_ALIASES: Readonly<Record<string, string>> = {
  ConnectionRefused: "ECONNREFUSED",
  UND_ERR_CONNECT_TIMEOUT: "ETIMEDOUT",
  ERR_SOCKET_CONNECTION_TIMEOUT: "ETIMEDOUT",
  UND_ERR_SOCKET: "ECONNRESET",
  ConnectionClosed: "ECONNRESET",
};

/** Deno and workerd say only in words why a `fetch` or a WebSocket has failed (measured with Deno 2.9 and workerd 2026-12). */
const CODES_OF_MESSAGES: readonly (readonly [RegExp, string])[] = [
  [/dns error|failed to lookup address/, "ENOTFOUND"],
  [/^Requires net access/, "ERR_ACCESS_DENIED"],
  [/tcp connect error: Connection refused/, "ECONNREFUSED"],
  [/tcp connect error: .*timed out/, "ETIMEDOUT"],
  [/tcp connect error: No route to host/, "EHOSTUNREACH"],
  [/^Network connection lost/, "CONNECTION_CLOSED"],
];

/** How many levels of nested errors are searched for a code. */
const MAX_DEPTH = 4;

/** Converts an error thrown by `fetch` to a `Failure`. */
export function noResponse(error: unknown, aliases: typeof CODE_ALIASES = CODE_ALIASES): Failure {
  const signal = frameworkSignal(error);
  if (signal !== undefined) return signal;
  const limit = requestLimit(error);
  if (limit !== undefined) return limit;
  const errors = withCauses(error, MAX_DEPTH);
  const code = networkCodeOf(error);
  const text = errors.map(({ message, syscall }) => `${message} ${syscall} ${code}`).join("\n");
  const isUnsent = (NOT_CONNECTED.test(code ?? "") || NOT_CONNECTED_MESSAGES.test(text)) &&
    !ON_OPEN_CONNECTION.test(text);
  const phase = isUnsent ? "connecting" : "sent";
  if (code !== undefined) return connectionFailure(aliases[code] ?? code, phase);
  const message = errors[0]?.message;
  return new Failure({
    origin: "network",
    phase,
    // Some messages quote the URL, which must not appear in errors.
    message: !isText(message) || message.includes("://") ? "The request got no response" : message,
    connection: "broken",
  });
}

/** The system's code for the error of a `fetch` or a WebSocket. */
export function networkCodeOf(error: unknown): string | undefined {
  const errors = withCauses(error, MAX_DEPTH);
  return errors.map(({ code }) => code).find(isText) ??
    CODES_OF_MESSAGES.find(([words]) => errors.some(({ message = "" }) => words.test(message)))
      ?.[1];
}

/** Creates the failure for a truncated or malformed response. */
export function invalidResponse(message: string): Failure {
  return new Failure({ origin: "network", phase: "answering", message, connection: "broken" });
}

/** Whether a response has `rows`, and `fields` with a name and a type, which is a number under `typeKey`. */
export function isResult<T>(json: unknown, typeKey: string): json is T {
  const { rows, fields } = Object(json) as Record<string, unknown>;
  const isField = (field: Record<string, unknown> | null): boolean =>
    typeof field?.["name"] === "string" && typeof field[typeKey] === "number";
  return Array.isArray(rows) && Array.isArray(fields) && fields.every(isField);
}

/** The `results` in the response to a batch. Throws a `Failure` unless there are `count` of them. */
export function batchResults(json: unknown, count: number): readonly unknown[] {
  const { results } = Object(json) as Record<string, unknown>;
  if (Array.isArray(results) && results.length === count) return results;
  throw invalidResponse("The response lacks a result for a statement of the batch");
}

/**
 * In Workers a failed connect is a response: refused (521), no route (523), TLS (525, 526), DNS (530). Not 522, which
 * also stands for a request that was not acknowledged (Cloudflare's manual, "Cloudflare 5xx errors").
 */
export function isUnsentStatus(status: number): boolean {
  return [521, 523, 525, 526, 530].includes(status);
}

/** Read by its fields: in Vercel's edge runtime and in Jest, the errors of `fetch` belong to another realm. */
interface FetchError {
  readonly message?: string;
  readonly syscall?: string;
  readonly code?: unknown;
  readonly cause?: unknown;
  /** One for each address of the host. */
  readonly errors?: readonly unknown[];
}

function withCauses(error: unknown, depth: number): FetchError[] {
  if (typeof error !== "object" || error === null || depth === 0) return [];
  const { cause, errors } = error as FetchError;
  return [error, ...withCauses(errors?.[0] ?? cause, depth - 1)];
}

function isText(value: unknown): value is string {
  return typeof value === "string" && value !== "";
}
