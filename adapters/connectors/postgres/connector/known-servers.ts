/**
 * A process-wide cache of server information, shared by connectors with the same address and login. It helps programs
 * that create a client per request. It holds only plain data, which the requests of a Worker may share.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import { TextCache } from "../../../../src/model/text-cache.ts";
import type { Target } from "../../../shared/postgres/config/options.ts";
import type { TimeZone } from "../../../shared/postgres/types/time-zone.ts";
import type { Description } from "../connection/statements/descriptions.ts";
import { socketFailure } from "../../../shared/postgres/protocol/failure.ts";
import { evictOldest } from "../../../shared/postgres/protocol/evict-oldest.ts";
import type { PostgresConnection } from "./postgres-connection.ts";
import { RecentReport } from "./recent-report.ts";

/** The maximum number of cached servers. The oldest entry is evicted, but existing connectors keep using it. */
const MAX_SERVERS = 16;

/** The cached information about one server. */
export interface KnownServer {
  readonly logins: LoginHistory;
  /** The cached parameter types of statements, by SQL text. */
  readonly statements: TextCache<Description>;
  readonly recentReport: RecentReport;
  /** The `TimeZone` of the last login, assumed for reads that are sent with the next one. */
  readonly lastLogin: { zone?: TimeZone };
}

const servers = new Map<string, KnownServer>();

/** The entry for the target's address, database, user and startup parameters. */
export function knownServer(target: Target): KnownServer {
  const fresh: KnownServer = {
    logins: new LoginHistory(),
    statements: new TextCache(),
    recentReport: new RecentReport(),
    lastLogin: {},
  };
  // The entry is shared only if the user is known in advance: for another user, the same SQL may name other tables.
  const { hyperdrive, credentials, user } = target;
  if (hyperdrive !== undefined || credentials !== undefined || typeof user !== "string") {
    return fresh;
  }
  const key = keyOf(target);
  const known = servers.get(key) ?? fresh;
  servers.set(key, known);
  evictOldest(servers, MAX_SERVERS);
  return known;
}

/** Removes the entries for all of the target's addresses. */
export function forgetServers(target: Target): void {
  for (const address of [target.address, ...target.others]) {
    servers.delete(keyOf({ ...target, address }));
  }
}

function keyOf({ address: { host, port }, database, user, startup }: Target): string {
  return [host, port, database, String(user), ...Object.entries(startup).flat()].join("\0");
}

/**
 * Opens a socket and logs in. `ahead` allows the query that detects a pooler to be sent before authentication ends, and
 * `ahead.began` is called if it was sent that early. `ahead.isDirect` means that no pooler is expected, so the caller's
 * statements may be sent early too.
 */
export type Open = (
  ahead?: { readonly began: () => void; readonly isDirect: boolean },
) => Promise<PostgresConnection>;

/**
 * Decides whether to pipeline a login. PostgreSQL accepts queries that are sent before the login completes, but a
 * pooler or proxy may not. The first login pipelines only the query that detects a pooler (the identity query). The
 * caller's statements are pipelined only if the last login reached PostgreSQL directly. If pipelining makes a login
 * fail, it is turned off.
 */
class LoginHistory {
  /**
   * The result of earlier logins, which decides how the next login is sent.
   *
   * - `untried`: the initial state; only the identity query is pipelined
   * - `unknown`: it is no longer known whether pipelining is safe; nothing is pipelined
   * - `direct`: the last login found no pooler; statements are pipelined too
   * - `works`: a pipelined login succeeded; statements are pipelined too
   * - `fails`: pipelining made a login fail; nothing is pipelined
   */
  #state: "untried" | "unknown" | "direct" | "works" | "fails" = "untried";

  /** Logs in, pipelined if that is expected to work. `hasTime`: whether the deadline allows a second attempt. */
  async connect(open: Open, hasTime: () => boolean): Promise<PostgresConnection> {
    const before = this.#state;
    let hasFailed = false;
    if (before !== "unknown" && before !== "fails") {
      let hasBegun = false;
      const isDirect = before !== "untried";
      try {
        const connection = await open({ began: () => hasBegun = true, isDirect });
        if (connection.backend) this.#state = hasBegun ? "works" : "direct";
        else if (isDirect) this.#state = "unknown";
        return connection;
      } catch (error) {
        if (!hasBegun || isRefusal(socketFailure(error))) throw error;
        hasFailed = true;
        if (this.#state === "direct") this.#state = "fails";
        else if (this.#state !== "fails") this.#state = "unknown";
        // Retry without pipelining, also to get the real error. A server that closes a socket with unread input causes
        // a TCP reset, which can discard the server's error message.
        if (!hasTime()) throw error;
      }
    }
    const connection = await open();
    if (!connection.backend) this.#state = "unknown";
    else if (this.#state === "unknown") {
      this.#state = hasFailed && before === "untried" ? "fails" : "direct";
    }
    return connection;
  }
}

/** Whether the login would also have failed without pipelining. 08P01 is `protocol_violation`. */
function isRefusal({ origin, code }: Failure): boolean {
  return origin === "server" ? code !== "08P01" : code === "SASL_SIGNATURE_MISMATCH";
}
