/**
 * Opens connections to one address, and holds the caches that those connections share.
 *
 * @module
 */

import { Descriptions } from "../connection/statements/descriptions.ts";
import { ConnectDeadline } from "../../../shared/postgres/connecting/connect-deadline.ts";
import type { Connection, ConnectOptions } from "../../../../src/ports/connector.ts";
import { Refusals } from "../../../shared/postgres/admin/refusals.ts";
import { Lags } from "../../../shared/postgres/admin/replication-lag.ts";
import { accountOf } from "../../../shared/postgres/config/environment.ts";
import type { Target } from "../../../shared/postgres/config/options.ts";
import { Canceller } from "../connection/cancel.ts";
import { openSocket } from "../connection/socket.ts";
import { alreadyEndedFailure, socketFailure } from "../../../shared/postgres/protocol/failure.ts";
import { UserDefinedTypes } from "../../../shared/postgres/types/user-defined-types.ts";
import { knownServer, type Open } from "./known-servers.ts";
import type { Logins } from "./logins.ts";
import { PostgresConnection } from "./postgres-connection.ts";

/** A connector's `connect`. */
export type Connect = (options: ConnectOptions) => Promise<Connection>;

/** Creates the `connect` function for the target's first address. `resolve` completes the target at each connect. */
export function opener(
  target: Target,
  logins: Logins,
  resolve?: (target: Target) => Target,
): Connect {
  const canceller = new Canceller(target.address);
  const lags = new Lags();
  const refusals = new Refusals();
  const ownTypes = new UserDefinedTypes();
  const known = knownServer(target);
  // Connections with custom `types` share no cached parameter types, because custom serializers are unpredictable.
  const isPlain = Object.keys(target.types).length === 0;
  const descriptions = isPlain ? new Descriptions(known.statements) : undefined;
  let { startup } = target;
  return async (options) => {
    const deadline = new ConnectDeadline(options);
    let hasTime = true;
    deadline.onExpiry(() => hasTime = false);
    const { sendEarly } = options;
    try {
      const resolved = resolve?.(target) ?? target;
      const account = accountOf(await logins.next(resolved, deadline), resolved.database);
      const open: Open = async (ahead) => {
        const sent = startup;
        const socket = await openSocket(resolved.address, deadline);
        const opened = new PostgresConnection({
          target: { ...resolved, startup: sent },
          socket,
          account,
          cancel: (abandoned) => canceller.cancel(abandoned, options),
          interrupt: (key, timeoutMs) =>
            canceller.interrupt(key, socket, { timeoutMs, slots: options.slots }),
          lags,
          refusals,
          descriptions: descriptions ?? new Descriptions(),
          ownTypes,
          recentReport: known.recentReport,
          lastLogin: known.lastLogin,
        });
        socket.on("data", deadline.onProgress);
        deadline.onExpiry((failure) => opened.end(failure));
        try {
          const send = ahead?.isDirect ? sendEarly && (() => sendEarly(opened)) : undefined;
          await opened.login(ahead && { began: ahead.began, sendEarly: send }, options);
          return opened;
        } catch (error) {
          const failure = socketFailure(error);
          opened.end(failure);
          const fewer = withoutRefused(sent, failure.message);
          if (fewer === undefined) throw error;
          startup = fewer;
          return await open(ahead);
        } finally {
          socket.off("data", deadline.onProgress);
        }
      };
      const logIn = () => known.logins.connect(open, () => hasTime);
      const connection = await logins.attempt(account, logIn);
      if (!connection.isPooled) return connection;
      // These include a setting that PgBouncer has refused, and that the login has then left out.
      await connection.confirmSettings(target.startup).catch((error: unknown) => {
        connection.destroy();
        throw alreadyEndedFailure(socketFailure(error));
      });
      return connection;
    } catch (error) {
      throw socketFailure(error);
    } finally {
      deadline.stop();
    }
  };
}

/**
 * Returns the startup parameters without the one that PgBouncer refused, if its value is 0 or false. Omitting that
 * value is usually harmless, because most settings, like `statement_timeout`, are off by default. Returns `undefined`
 * for any other value or error.
 */
function withoutRefused(
  startup: Target["startup"],
  refusal: string,
): Target["startup"] | undefined {
  const [, name = ""] = /^unsupported startup parameter: (\w+(?:\.\w+)*)/.exec(refusal) ?? [];
  const { [name]: value, ...rest } = startup;
  return value === 0 || value === false ? rest : undefined;
}
