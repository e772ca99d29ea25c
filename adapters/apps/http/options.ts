/**
 * The options of the HTTP API.
 *
 * @module
 */

import type { Connector } from "../../../mod.ts";
import type { Caller, TokenEntry } from "./access/scope.ts";
import type { AuditRecord } from "./events/audit.ts";
import type { HttpApiLimits } from "./limits/table.ts";

/** The statements that callers may run: a list of exact SQL texts, or a predicate. */
export type AllowedStatements =
  | readonly string[]
  | ((statement: string, caller: Caller) => boolean);

/** The options of `holdfastApp`. Without `tokens` and `authorize` every caller is refused. */
export interface HttpApiOptions {
  /**
   * The accepted tokens, by their hashes from `hashToken()`, which are compared in constant time. To replace a token,
   * add the new one before you remove the old one.
   */
  readonly tokens?: readonly TokenEntry[];
  /**
   * Authenticates a request that matches no entry of `tokens`, for example by a JWT or Cloudflare Access. Return
   * `undefined` to refuse the request. Exceptions from this function are not shown to callers.
   */
  readonly authorize?: (request: Request) => Caller | undefined | Promise<Caller | undefined>;
  /** Access to `GET /health` and `GET /ready`: with the scope `stats`, or without a token. @default {"stats"} */
  readonly health?: "stats" | "everybody";
  /** Overrides limits on requests and responses. @default {the defaults in `LIMIT_TABLE`} */
  readonly limits?: Partial<HttpApiLimits>;
  /** An allowlist of statements, which applies to every token. @default {undefined}: all may run */
  readonly statements?: AllowedStatements;
  /** Creates the connector for an endpoint that `POST /endpoints` adds. Without this option the route is disabled. */
  readonly connect?: (url: string, endpoint: { readonly id: string }) => Connector;
  /** Receives internal errors, whose details are hidden from callers. @default {`console.error`} */
  readonly report?: (error: unknown) => void;
  /** Receives a record of each successful or failed action that requires the scope `admin`. */
  readonly audit?: (record: AuditRecord) => void;
  /** Origins whose pages may call from a browser: `["https://admin.example.com"]`. @default {[]} */
  readonly origins?: readonly string[];
}

/** @deprecated Use {@link HttpApiOptions}. */
export type EdgeOptions = HttpApiOptions;
