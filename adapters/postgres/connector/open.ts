/**
 * Opens connections to one address, and keeps what they share.
 *
 * @module
 */

import type { Connection, ConnectOptions } from "../../../src/ports.ts";
import { Lags } from "../admin/replication-lag.ts";
import { LoginSource } from "../config/credentials.ts";
import { accountOf } from "../config/environment.ts";
import { atBinding } from "../config/hyperdrive.ts";
import type { Target } from "../config/options.ts";
import { Canceller } from "../connection/cancel.ts";
import { ConnectDeadline } from "../connection/connect-deadline.ts";
import { openSocket } from "../connection/socket.ts";
import { Descriptions } from "../connection/statements/descriptions.ts";
import { socketFailure } from "../protocol/failure.ts";
import { UserDefinedTypes } from "../types/user-defined-types.ts";
import { knownServer } from "./known-servers.ts";
import type { Open } from "./pipelined-login.ts";
import { PostgresConnection } from "./postgres-connection.ts";

/** The `connect` of a connector to the target's first address. */
export function opener(target: Target): (options: ConnectOptions) => Promise<Connection> {
  const canceller = new Canceller(target.address);
  const lags = new Lags();
  const ownTypes = new UserDefinedTypes();
  const logins = new LoginSource();
  const known = knownServer(target);
  // How a type of the caller's is written nobody knows, so each connection asks by itself.
  const isPlain = Object.keys(target.types).length === 0;
  const descriptions = isPlain ? new Descriptions(known.statements) : undefined;
  return async (options) => {
    const deadline = new ConnectDeadline(options);
    let hasTime = true;
    deadline.whenUp(() => hasTime = false);
    // Of several hosts, this one may turn out not to be the one that is wanted.
    const sendEarly = target.others.length === 0 ? options.sendEarly : undefined;
    try {
      const there = atBinding(target);
      const account = accountOf(await logins.next(there, deadline), there.database);
      const open: Open = async (began) => {
        const opened = new PostgresConnection({
          target: there,
          socket: await openSocket(there.address, deadline),
          account,
          cancel: (abandoned) => canceller.cancel(abandoned, options.waitUntil),
          lags,
          descriptions: descriptions ?? new Descriptions(),
          ownTypes,
        });
        deadline.whenUp((failure) => opened.end(failure));
        try {
          await opened.login(began && { began, sendRead: () => sendEarly?.(opened) === true });
          return opened;
        } catch (error) {
          opened.end(socketFailure(error, "connecting"));
          throw error;
        }
      };
      return await known.logins.connect(open, options.sendEarly !== undefined, () => hasTime);
    } catch (error) {
      throw socketFailure(error, "connecting");
    } finally {
      deadline.stop();
    }
  };
}
