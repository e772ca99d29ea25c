/**
 * The parameters that MySQL's drivers read from a URL. PlanetScale's HTTP API takes none of them, so those that decide the
 * database, rights, encryption or values are refused. The others, such as pool sizes, are ignored.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports/connector.ts";
import {
  impliedSetting,
  namesPublicAuthorities,
  remedyFor,
} from "../../shared/postgres/config/other-drivers.ts";

const SESSION =
  /^(?:role|password|sqlmode|sessionvariables|init(?:command|sql)|txisolation|transactionreadonly)$/;
const AUTHORITY = /^ssl(?:ca|capath|cert|rootcert|crl|key|identity)$/;
const ASKS_FOR_TLS =
  /^(?:(?:use|require)?(?:ssl|tls)(?:mode|accept)?|verifyservercertificate|rejectunauthorized)$/;
/** PlanetScale's sessions are in UTC. */
const UTC = /^'?(?:Z|UTC|[+ ]00:00)'?$/i;

/** Only names of these lists are shown, so no part of a password is. */
export function parameterProblems({ searchParams, protocol }: URL): ConnectorProblem[] {
  const allowed = "a URL without it: PlanetScale's HTTP API cannot apply it";
  return [...searchParams]
    .filter(([name, value]) => value !== "" && decides(name, value, protocol === "http:"))
    .map(([name]) => ({ path: `url?${name}`, value: "a parameter of another driver", allowed }));
}

function decides(name: string, value: string, isPlainText: boolean): boolean {
  const plain = name.toLowerCase().replaceAll(/[_-]/g, "");
  if (AUTHORITY.test(plain)) return !namesPublicAuthorities(value);
  if (ASKS_FOR_TLS.test(plain)) {
    const namesFiles = /"(?:ca|cert|key|crl)"/.test(value);
    return namesFiles || isPlainText && !/^(?:false|0|disabled?|prefer(?:red)?)$/i.test(value);
  }
  // Prisma reads `schema` only for PostgreSQL.
  if (UTC.test(value) || name === "schema") return false;
  return SESSION.test(plain) ||
    (impliedSetting(name, value) ?? remedyFor(name, value)) !== undefined;
}
