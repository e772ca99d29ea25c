/**
 * The URL parameters of other drivers that decide the server, the database, rights, encryption or values. Each is
 * translated or refused. Any other unknown parameter is ignored, because hosts and tools add their own.
 *
 * @module
 */

import { quoteName } from "../../../../src/model/values/spelling.ts";
import type { Setting } from "./command-line.ts";

/** libpq's names for pgjdbc's parameters (`PGProperty.java`). */
const LIBPQ_NAMES: ReadonlyMap<string, string> = new Map([
  ["ApplicationName", "application_name"],
  ["channelBinding", "channel_binding"],
  ["sslNegotiation", "sslnegotiation"],
  ["gssEncMode", "gssencmode"],
  ["requireAuth", "require_auth"],
  ["targetServerType", "target_session_attrs"],
]);

/** `target_session_attrs` by pgjdbc's `targetServerType`. Without a value holdfast prefers the primary. */
const SERVER_TYPES: ReadonlyMap<string, string> = new Map([
  ["any", ""],
  ["preferPrimary", ""],
  ["master", "primary"],
  ["secondary", "standby"],
  ["slave", "standby"],
  ["preferSecondary", "prefer-standby"],
  ["preferSlave", "prefer-standby"],
]);

/** A parameter that is given in both spellings is not renamed, so that neither value replaces the other. */
export function withLibpqNames(parameters: URLSearchParams): (readonly [string, string])[] {
  return Array.from(parameters, ([name, value]) => {
    const ofLibpq = LIBPQ_NAMES.get(name);
    if (ofLibpq === undefined || parameters.has(ofLibpq)) return [name, value];
    return [ofLibpq, name === "targetServerType" ? SERVER_TYPES.get(value) ?? value : value];
  });
}

/** The server setting that a parameter stands for. */
export function impliedSetting(name: string, value: string): Setting | undefined {
  // Prisma's default, `public`, is already on the server's default search path.
  if (name === "schema" && value !== "public") return ["search_path", quoteName(value)];
  // JDBC's parameter: comma-separated schemas, as in `search_path`.
  if (name === "currentSchema" && value !== "public") return ["search_path", value];
  if (/^read[_-]?only$/i.test(name) && !isOff(value)) {
    return ["default_transaction_read_only", value];
  }
  return undefined;
}

/** Names in lower case and without `_` and `-`, each with what to write in their place. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/^(?:db|dbname|database(?:name)?|catalog)$/, "the database as the URL's path"],
  [/^(?:user(?:name|id)?|uid|pwd|pass)$/, "user and password before the host"],
  [/^(?:host(?:name|addr)?|server(?:name)?|port)$/, "the address as the URL's host and port"],
  [/^(?:(?:unix)?sock(?:et)?(?:path|factory)?|cloudsqlinstance)$/, "host=<the socket's folder>"],
  [/^(?:(?:current|default)?schemas?|searchpath)$/, "search_path"],
  [/^(?:assume|set|default)role$/, "role"],
  [/^(?:tz|(?:server|connection|session)?timezone)$/, "timezone"],
  [/^(?:default)?(?:transaction)?isolation(?:level)?$/, "default_transaction_isolation"],
  [/^options$/, "options, in lower case"],
  [/^targetservertype$/, "target_session_attrs alone"],
  [
    /^(?:(?:use|require)(?:ssl|tls)|encrypt|verifyservercertificate|rejectunauthorized|gssencmode|require(?:auth|peer))$/,
    "sslmode=verify-full",
  ],
  [/^(?:replication|passfile|service)$/, "a URL without it"],
];

/**
 * What to write in place of a parameter that the connector does not handle; `undefined`: it decides nothing. Only a name
 * of this list is safe to show.
 */
export function remedyFor(name: string, value: string): string | undefined {
  if (isOff(value)) return undefined;
  const plain = name.toLowerCase().replaceAll(/[_-]/g, "");
  return REMEDIES.find(([pattern]) => pattern.test(plain))?.[1];
}

function isOff(value: string): boolean {
  return /^(?:false|off|no|0|disable|prefer)$/i.test(value);
}

/** Whether a path is an operating system's list of all public authorities, as the manuals of Neon and PlanetScale give it. */
export function namesPublicAuthorities(path: string): boolean {
  return /^system$|^\/etc\/(?:ssl|pki)\/(?:[\w-]+\/)*(?:cert\.pem|ca-certificates\.crt|(?:tls-)?ca-bundle\.(?:crt|pem))$/
    .test(path);
}
