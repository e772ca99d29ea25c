/**
 * Converts the URLs from the command line to inspection targets, one per host.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../../mod.ts";
import { readOptions } from "../../../../shared/postgres/config/options.ts";
import { isLoopback } from "../../../../shared/postgres/config/tls.ts";
import { Logins } from "../../../../connectors/postgres/connector/logins.ts";
import { opener } from "../../../../connectors/postgres/connector/open.ts";
import { postgres } from "../../../../connectors/postgres/postgres.ts";
import type { UrlHost } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";
import { nameOfAddress } from "../format.ts";
import type { InspectionTarget } from "./inspect.ts";

export const MYSQL: RegExp = /^(?:mysql|mysql2|mariadb):\/\//i;

/**
 * Returns a URL's targets, or a finding if the URL is unusable. The finding refers to the URL by its `number`, because
 * any part of a malformed URL may be the password.
 */
export function targetsIn(
  url: string,
  number: number,
): readonly InspectionTarget[] | DoctorFinding {
  const server = `URL ${number}`;
  if (MYSQL.test(url)) return finding("mysql", [server], { server });
  const { target, problems: [problem] } = readOptions(url);
  if (problem !== undefined) return unusable(server, problem);
  const { address, others, database, user, scalesToZero } = target;
  return [address, ...others].map((hostAddress) => {
    const { host, port } = hostAddress;
    const urlHost: UrlHost = {
      name: nameOfAddress(host, port),
      host,
      port,
      database: database ?? (typeof user === "string" ? user : ""),
      isLocal: isLoopback(host),
      isKnownToSleep: scalesToZero,
    };
    const connector = others.length === 0 ? postgres(url) : postgres({ url, host, port });
    // The certificate is still verified against the host name, as with libpq's `hostaddr`.
    const connectAt: InspectionTarget["connectAt"] = (ip) =>
      opener({ ...target, address: { ...hostAddress, host: ip } }, new Logins());
    return { urlHost, address: hostAddress, connector, connectAt };
  });
}

/**
 * Appends the database to the names of targets that share an address but not a database: a pooler may route each
 * database to a different server.
 */
export function withDistinctNames(
  targets: readonly InspectionTarget[],
): readonly InspectionTarget[] {
  return targets.map((target) => {
    const { name, database } = target.urlHost;
    const isShared = targets.some(({ urlHost }) =>
      urlHost.name === name && urlHost.database !== database
    );
    return isShared
      ? { ...target, urlHost: { ...target.urlHost, name: `${name}/${database}` } }
      : target;
  });
}

function unusable(server: string, { path, value, allowed }: ConnectorProblem): DoctorFinding {
  const found = path === "url" ? value : `${path} is ${value}`;
  return finding("no-url", [server], { server, found, allowed });
}
