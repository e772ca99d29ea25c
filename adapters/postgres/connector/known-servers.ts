/**
 * What the process knows of a server, for all connectors that log in there in the same way: a program that makes a client
 * for each request need not find it out again. It is plain data, which the requests of a Worker may share.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import { TextCache } from "../../../src/model/text-cache.ts";
import type { Connection } from "../../../src/ports.ts";
import type { Target } from "../config/options.ts";
import type { Description } from "../connection/statements/descriptions.ts";
import { socketFailure } from "../protocol/failure.ts";

/** Most servers that are remembered; the oldest goes, and stays known to its connectors. */
const MAX_SERVERS = 16;

/** What is known of one. */
export interface KnownServer {
  readonly logins: LoginHistory;
  /** The descriptions of statements, by their text. */
  readonly statements: TextCache<Description>;
}

const servers = new Map<string, KnownServer>();

/** The entry for the target's address. */
export function knownServer(target: Target): KnownServer {
  const fresh: KnownServer = { logins: new LoginHistory(), statements: new TextCache() };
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

/**
 * Opens a socket and logs in. With `ahead` the login is pipelined, and calls `began` when it sends ahead. `isDirect`:
 * PostgreSQL itself is expected, and statements may follow the first question.
 */
export type Open = (
  ahead?: { readonly began: () => void; readonly isDirect: boolean },
) => Promise<Connection>;

/**
 * When a login is pipelined. PostgreSQL reads its messages one after the other, but a pooler or a proxy may not expect
 * any before it has answered the login. So statements only go with it where the last login reached PostgreSQL itself, and
 * the first question only until that has failed once.
 */
class LoginHistory {
  /**
   * `untried`: nothing is known against the question. `unknown`: the next login is a plain one. `direct`: no pooler was
   * seen. `works`, `fails`: what became of the first pipelined login after that.
   */
  #state: "untried" | "unknown" | "direct" | "works" | "fails" = "untried";

  /** Logs in, pipelined if that is expected to work. `hasTime`: whether the connect may go on. */
  async connect(open: Open, hasTime: () => boolean): Promise<Connection> {
    const before = this.#state;
    let hasFailed = false;
    if (before !== "unknown" && before !== "fails") {
      let hasBegun = false;
      const isDirect = before !== "untried";
      try {
        const connection = await open({ began: () => hasBegun = true, isDirect });
        if (connection.backend !== undefined) this.#state = hasBegun ? "works" : "direct";
        else if (isDirect) this.#state = "unknown";
        return connection;
      } catch (error) {
        if (!hasBegun || isRefusal(socketFailure(error, "connecting"))) throw error;
        hasFailed = true;
        if (this.#state === "direct") this.#state = "fails";
        else if (this.#state !== "fails") this.#state = "unknown";
        // A server that closes with unread input resets the connection, and its error may be lost. A plain login gets it.
        if (!hasTime()) throw error;
      }
    }
    const connection = await open();
    if (connection.backend === undefined) this.#state = "unknown";
    else if (this.#state === "unknown") {
      this.#state = hasFailed && before === "untried" ? "fails" : "direct";
    }
    return connection;
  }
}

/** Whether a plain login would have ended the same way. 08P01 is `protocol_violation`. */
function isRefusal({ origin, code }: Failure): boolean {
  return origin === "server" ? code !== "08P01" : code === "SASL_SIGNATURE_MISMATCH";
}
