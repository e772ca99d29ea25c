/**
 * Where to look: the URLs that were given, each host of them for itself.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../mod.ts";
import { readOptions } from "../../../postgres/config/options.ts";
import { isLoopback } from "../../../postgres/config/tls.ts";
import { Logins } from "../../../postgres/connector/logins.ts";
import { opener } from "../../../postgres/connector/open.ts";
import { postgres } from "../../../postgres/mod.ts";
import type { Place } from "../facts.ts";
import { type Finding, finding } from "../finding.ts";
import { nameOfAddress } from "../words.ts";
import type { Target } from "./server.ts";

const MYSQL = /^(?:mysql|mysql2|mariadb):\/\//i;

/** Reads one URL, the `number`th; what is wrong with it is said without a word of it, as a password may stand anywhere. */
export function targetsIn(url: string, number: number): readonly Target[] | Finding {
  const server = `URL ${number}`;
  if (MYSQL.test(url)) return finding("mysql", [server], { server });
  const { target, problems: [problem] } = readOptions(url);
  if (problem !== undefined) return unusable(server, problem);
  const { address, others, database, user, scalesToZero } = target;
  return [address, ...others].map((one) => {
    const { host, port } = one;
    const place: Place = {
      name: nameOfAddress(host, port),
      host,
      port,
      database: database ?? (typeof user === "string" ? user : ""),
      isLocal: isLoopback(host),
      isKnownToSleep: scalesToZero,
    };
    const connector = others.length === 0 ? postgres(url) : postgres({ url, host, port });
    // The certificate is still checked against the name, as with `hostaddr`.
    const connectAt: Target["connectAt"] = (ip) =>
      opener({ ...target, address: { ...one, host: ip } }, new Logins());
    return { place, address: one, connector, connectAt };
  });
}

/** One pooler leads to different servers by the database's name, so that is part of the name where it differs. */
export function toldApart(targets: readonly Target[]): readonly Target[] {
  return targets.map((target) => {
    const { name, database } = target.place;
    const isShared = targets.some(({ place }) =>
      place.name === name && place.database !== database
    );
    return isShared
      ? { ...target, place: { ...target.place, name: `${name}/${database}` } }
      : target;
  });
}

function unusable(server: string, { path, value, allowed }: ConnectorProblem): Finding {
  const found = path === "url" ? value : `${path} is ${value}`;
  return finding("no-url", [server], { server, found, allowed });
}
