/** Reads a request to `/sql` as Neon's proxy does. Paths are below `proxy/src/serverless` of neondatabase/neon. */

import type { IncomingHttpHeaders } from "node:http";
import { type Answered, ANSWERS, MAX_BYTES, says } from "./answers.ts";

/** An error of the proxy itself. */
export class ProxyError extends Error {
  readonly answer: Answered;
  constructor(answer: Answered) {
    super(answer.body);
    this.answer = answer;
  }
}

export interface Login {
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

export interface Query {
  readonly query: string;
  readonly params?: readonly unknown[];
  readonly arrayMode?: boolean;
}

export type Payload = Query | { readonly queries: readonly Query[] };

function refuse(message: string): never {
  throw new ProxyError(says(400, message));
}

/** `http_util.rs`, `get_conn_info`. No parameter of the URL reaches the compute (`backend.rs`, `connect_to_compute`). */
export function loginOf(headers: IncomingHttpHeaders): Login {
  const text = headers["neon-connection-string"];
  if (typeof text !== "string") refuse("invalid header: neon-connection-string");
  if (!URL.canParse(text)) refuse("invalid connection string: relative URL without a base");
  const { protocol, username, password, pathname } = new URL(text);
  if (!/^postgres(ql)?:$/.test(protocol)) refuse("incorrect scheme");
  if (pathname === "") refuse("missing database name");
  if (username === "") refuse("missing username");
  if (password === "" && headers.authorization === undefined) {
    refuse("missing authentication credentials: required password");
  }
  return {
    user: decodeURIComponent(username),
    password: decodeURIComponent(password),
    database: decodeURIComponent(pathname.slice(1)),
  };
}

/** `sql_over_http.rs`, `HttpHeaders`: the statement that begins a batch. */
export function beginOf(headers: IncomingHttpHeaders): string {
  const level = headers["neon-batch-isolation-level"]?.toString();
  if (level && !/^(ReadUncommitted|ReadCommitted|RepeatableRead|Serializable)$/.test(level)) {
    refuse("invalid isolation level");
  }
  return [
    "begin",
    level ? `isolation level${level.replaceAll(/[A-Z]/g, " $&").toLowerCase()}` : "",
    headers["neon-batch-read-only"] === "true" ? "read only" : "",
    headers["neon-batch-deferrable"] === "true" ? "deferrable" : "",
  ].join(" ");
}

/** `error.rs`, `ReadPayloadError`. A string of Rust cannot hold half a surrogate pair. */
export function payloadOf(body: string): Payload {
  if (Buffer.byteLength(body) > MAX_BYTES) throw new ProxyError(ANSWERS.requestTooLarge);
  try {
    const payload = JSON.parse(body, (_, value: unknown) => {
      if (typeof value !== "string" || value.isWellFormed()) return value;
      throw new Error("lone leading surrogate in hex escape");
    }) as Payload;
    if ("query" in payload || "queries" in payload) return payload;
    throw new Error("data did not match any variant of untagged enum Payload");
  } catch (error) {
    return refuse(`could not parse the HTTP request body: ${(error as Error).message}`);
  }
}

/** `json.rs`, `json_to_pg_text`. */
export function parameterText(value: unknown): string | null {
  if (value === null || typeof value === "string") return value;
  return Array.isArray(value) ? elementText(value) : JSON.stringify(value);
}

function elementText(value: unknown): string {
  if (value === null) return "NULL";
  if (Array.isArray(value)) return `{${value.map(elementText).join(",")}}`;
  return JSON.stringify(typeof value === "object" ? JSON.stringify(value) : value);
}
