/**
 * When a login is pipelined. PostgreSQL reads its messages one after the other, but a pooler or a proxy may not expect
 * any before it has answered the login. So it is only done where the last login reached PostgreSQL itself.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { Connection } from "../../../src/ports.ts";
import { socketFailure } from "../protocol/failure.ts";

/** Opens a socket and logs in. With `began` the login is pipelined, and calls it when it sends ahead. */
export type Open = (began?: () => void) => Promise<Connection>;

/** What the logins at one address have shown. */
export class LoginHistory {
  /** `direct`: no pooler was seen. `works`, `fails`: what became of the first pipelined login after that. */
  #state: "unknown" | "direct" | "works" | "fails" = "unknown";

  /** Logs in, pipelined if that is wanted and expected to work. `hasTime`: whether the connect may go on. */
  async connect(open: Open, isWanted: boolean, hasTime: () => boolean): Promise<Connection> {
    if (isWanted && (this.#state === "direct" || this.#state === "works")) {
      let hasBegun = false;
      try {
        const connection = await open(() => hasBegun = true);
        this.#state = connection.backend === undefined ? "unknown" : "works";
        return connection;
      } catch (error) {
        if (!hasBegun || isRefusal(socketFailure(error, "connecting"))) throw error;
        if (this.#state === "direct") this.#state = "fails";
        else if (this.#state === "works") this.#state = "unknown";
        // A server that closes with unread input resets the connection, and its error may be lost. A plain login gets it.
        if (!hasTime()) throw error;
      }
    }
    const connection = await open();
    if (connection.backend === undefined) this.#state = "unknown";
    else if (this.#state === "unknown") this.#state = "direct";
    return connection;
  }
}

/** Whether a plain login would have ended the same way. 08P01 is `protocol_violation`. */
function isRefusal({ origin, code }: Failure): boolean {
  return origin === "server" ? code !== "08P01" : code === "SASL_SIGNATURE_MISMATCH";
}
