/**
 * Gives postgres.js the encryption and the settings that were asked for, also in the forms that its version ignores.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports/connector.ts";
import type { Conninfo } from "../../shared/postgres/config/conninfo.ts";
import { type Protection, readProtection } from "../../shared/postgres/config/postgres-js-login.ts";
import { conflictingSettings } from "../../shared/postgres/config/postgres-js-options.ts";
import { FILES } from "../../shared/postgres/config/tls.ts";
import { isVersion3, type PostgresJsTarget } from "./instance.ts";

/** The URL's parameters that become options. postgres.js would send those that it does not know as settings. */
const MOVED = new Set([
  ...Object.keys(FILES),
  ..."ssl sslmode sslpassword sslaccept gssencmode channel_binding require_auth".split(" "),
]);

/** Adds to `problems` what the installed version cannot do. A Hyperdrive binding has its own encryption. */
export function withProtection(
  target: PostgresJsTarget,
  problems: ConnectorProblem[],
): PostgresJsTarget {
  if (target.binding !== undefined) return target;
  const [, address = "", query = ""] = /^([^?]*)\??([^#]*)/s.exec(target.url ?? "") ?? [];
  const written = new Map(new URLSearchParams(query));
  const protection = readProtection(target.options, written, problems);
  const { parameters } = protection, isOld = isVersion3(target.driver);
  if (isOld) problems.push(...lacksOfVersion3(target, protection, written));
  const mustVerify = isOld && parameters.get("channel_binding") === "require";
  const kept = query.split("&").filter((pair) => !MOVED.has(pair.replace(/=.*/s, ""))).join("&");
  const options = {
    ...target.options,
    ssl: sslOf(protection, mustVerify),
    sslnegotiation: parameters.get("sslnegotiation") ?? null,
    channel_binding: parameters.get("channel_binding"),
    require_auth: parameters.get("require_auth"),
    connection: settingsOf(target, written.has("options") ? undefined : parameters.get("options")),
  };
  const url = kept === query ? target.url : `${address}?${kept}`;
  return { ...target, url, options: options as PostgresJsTarget["options"] }; // the types are those of version 3
}

/** `fromVariable`: the value of `PGOPTIONS`. postgres.js 3 drops a setting that is 0 or `false`, unless it is a text. */
function settingsOf({ options }: PostgresJsTarget, fromVariable: string | undefined): object {
  const own = Object.entries(options.connection ?? {})
    .map(([name, value]) => [name, value === 0 || value === false ? String(value) : value]);
  return { ...fromVariable && { options: fromVariable }, ...Object.fromEntries(own) as object };
}

/** `mustVerify`: in place of channel binding, as `holdfast/postgres` does in a runtime that has none. */
function sslOf({ ssl, tls, credentials, acceptsClear }: Protection, mustVerify: boolean): unknown {
  if (typeof tls === "object") return tls;
  if (mustVerify || tls === "verify-full") return credentials ?? "verify-full";
  if (tls === "verify-ca") {
    return credentials?.ca ? { ...credentials, checkServerIdentity() {} } : credentials ?? true;
  }
  if (tls !== "disable" && credentials) return { ...credentials, rejectUnauthorized: false };
  return acceptsClear ? tls : ssl;
}

function lacksOfVersion3(
  { options }: PostgresJsTarget,
  { tls, parameters }: Protection,
  written: Conninfo,
): ConnectorProblem[] {
  const isAsked = {
    require_auth: parameters.has("require_auth"),
    channel_binding: parameters.get("channel_binding") === "require" && !mayVerify(tls),
    query_timeout:
      Number(Reflect.get(options, "query_timeout") ?? written.get("query_timeout")) > 0,
  };
  const allowed = 'no value. Run npm install postgres@4, or use "holdfast/postgres"';
  return [
    ...Object.entries(isAsked).filter(([, is]) => is)
      .map(([path]) => ({ path, value: "one that postgres.js 3 cannot apply", allowed })),
    ...conflictingSettings(options.connection, written),
  ];
}

function mayVerify(tls: Protection["tls"]): boolean {
  if (typeof tls === "string") return tls !== "disable";
  return tls.rejectUnauthorized !== false && tls.checkServerIdentity === undefined;
}
