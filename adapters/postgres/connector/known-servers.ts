/**
 * What the process knows of a server, for all connectors that log in there in the same way: a program that makes a client
 * for each request need not find it out again. It is plain data, which the requests of a Worker may share.
 *
 * @module
 */

import { LoginHistory } from "./pipelined-login.ts";
import type { Target } from "../config/options.ts";
import type { Description } from "../connection/statements/descriptions.ts";

/** Most servers that are remembered; the oldest goes, and stays known to its connectors. */
const MAX_SERVERS = 16;

/** What is known of one. */
export interface KnownServer {
  readonly logins: LoginHistory;
  /** The descriptions of statements, by their text. */
  readonly statements: Map<string, Description>;
}

const servers = new Map<string, KnownServer>();

/** The entry for the target's address. */
export function knownServer(target: Target): KnownServer {
  const fresh: KnownServer = { logins: new LoginHistory(), statements: new Map() };
  // Where the user is not known in advance, the same text may mean other tables.
  const { hyperdrive, credentials, user } = target;
  if (hyperdrive !== undefined || credentials !== undefined || typeof user !== "string") {
    return fresh;
  }
  const key = keyOf(target);
  const known = servers.get(key) ?? fresh;
  servers.set(key, known);
  const [oldest] = servers.keys();
  if (servers.size > MAX_SERVERS && oldest !== undefined) servers.delete(oldest);
  return known;
}

/** The next connector for this target begins without knowledge. */
export function forgetServers(target: Target): void {
  for (const address of [target.address, ...target.others]) {
    servers.delete(keyOf({ ...target, address }));
  }
}

function keyOf({ address: { host, port }, database, user, startup }: Target): string {
  return [host, port, database, String(user), ...Object.entries(startup).flat()].join("\0");
}
