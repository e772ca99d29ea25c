/**
 * `holdfast/postgres`: PostgreSQL over postgres.js, without what postgres.js does when servers die.
 * There is no connector over `pg`: it is not faster, and this one handles lost connections itself.
 *
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { postgres } from "holdfast/postgres";
 *
 * const db = createHoldfast({
 *   endpoints: [
 *     { id: "main", connector: postgres("postgres://app@db-1.example/shop") },
 *     { id: "copy", connector: postgres("postgres://app@db-2.example/shop") },
 *   ],
 * });
 * ```
 *
 * @module
 */

import type {
  Connection,
  ConnectOptions,
  Connector,
  ConnectorProblem,
} from "../../src/ports.ts";
import { arrayTypes, type TypeEntry } from "./types/array-types.ts";
import { parseDocument } from "../wire/exact-json.ts";
import { connectByTwoBindings } from "./connector/two-bindings.ts";
import { Canceller } from "./connection/cancel.ts";
import { PostgresConnection } from "./connector/postgres-connection.ts";
import { LoginSource } from "./config/credentials.ts";
import { Descriptions } from "./connection/statements/parameter-descriptions.ts";
import { typeTables } from "./connection/driver.ts";
import { socketFailure } from "./protocol/failure.ts";
import { refuseToConnect } from "./config/raw-options.ts";
import { Lags } from "./admin/replication-lag.ts";
import { UserDefinedTypes } from "./types/user-defined-types.ts";
import { knownText, parameterText } from "./types/parameter-text.ts";
import { atBinding } from "./config/hyperdrive.ts";
import { ConnectDeadline } from "./connection/connect-deadline.ts";
import { directOptions, type PostgresOptions, readOptions, type Target } from "./config/options.ts";
import { toFirstOf } from "./connector/several-hosts.ts";
import type { Open } from "./connector/pipelined-login.ts";
import { forgetServers, knownServer } from "./connector/known-servers.ts";
import { openSocket } from "./connection/socket.ts";

export type { HyperdriveBinding } from "./config/hyperdrive.ts";
export type { Credentials, CredentialsSource, Password, User } from "./config/credentials.ts";
export type { PostgresNotice, PostgresOptions } from "./config/options.ts";
export type { TlsMode } from "./config/tls.ts";

/** A connector to one PostgreSQL server. */
export interface PostgresConnector extends Connector {
  readonly name: "postgres";
  readonly dialect: "postgres";
  readonly transport: "socket";
  readonly transactions: true;
  readonly problems: readonly ConnectorProblem[];
  readonly scalesToZero: boolean;
  renew(): PostgresConnector;
}

/**
 * Makes a connector. It opens nothing and never throws: what is wrong with the options is listed in
 * `problems`, and `connect` rejects because of it.
 */
export function postgres(options: string | PostgresOptions): PostgresConnector {
  const { target, problems } = readOptions(options);
  const beside = directOptions(options);
  if (beside === undefined) return connectorTo(target, problems);
  const direct = postgres(beside);
  const wrong = direct.problems.filter(({ path }) => path.startsWith("url"));
  const all = [
    ...problems,
    ...wrong.map((one) => ({ ...one, path: `directU${one.path.slice(1)}` })),
  ];
  return connectorTo(target, all, direct);
}

/** postgres.js refuses more, and the protocol takes two more than that. */
const MAX_PARAMS = 65_533;

function connectorTo(
  target: Target,
  problems: readonly ConnectorProblem[],
  direct?: PostgresConnector,
): PostgresConnector {
  const followAt = direct?.followAt ?? target.followAt;
  return {
    name: "postgres",
    dialect: "postgres",
    transport: "socket",
    transactions: true,
    places: true,
    // It is not known how Hyperdrive pools and caches a whole transaction that comes in one write.
    runsSteps: target.hyperdrive === undefined,
    maxParams: MAX_PARAMS,
    problems,
    scalesToZero: target.scalesToZero,
    ...(followAt === undefined ? {} : { followAt }),
    ...(direct === undefined ? {} : { direct }),
    // What a connector remembers (cancels under way, lags, the tables of types) is made in `opener`.
    renew: () => {
      forgetServers(target);
      return connectorTo(target, problems, direct?.renew());
    },
    connect: problems.length > 0 ? refuseToConnect("postgres", problems) : connectTo(target),
  };
}

type Connect = (options: ConnectOptions) => Promise<Connection>;

function connectTo(target: Target): Connect {
  const { hyperdrive } = target;
  if (hyperdrive?.fresh !== undefined) {
    const fresh = { binding: hyperdrive.fresh, cached: false, fresh: undefined };
    return connectByTwoBindings({
      cached: opener(target),
      fresh: opener({ ...target, hyperdrive: fresh }),
    });
  }
  const { others, sessionType } = target;
  if (others.length === 0) return opener(target);
  const hosts = [target.address, ...others].map((address) => opener({ ...target, address }));
  return toFirstOf(hosts, sessionType);
}

function opener(target: Target): Connect {
  const canceller = new Canceller(target.address);
  const lags = new Lags();
  const ownTypes = new UserDefinedTypes();
  const logins = new LoginSource();
  const known = knownServer(target);
  // How a type of the caller's is written nobody knows.
  const isPlain = Object.keys(target.types).length === 0;
  const descriptions = isPlain ? new Descriptions(known.statements) : undefined;
  let complete: Target | undefined;
  return async (options) => {
    complete ??= withTypes(target);
    const deadline = new ConnectDeadline(options);
    let hasTime = true;
    deadline.whenUp(() => hasTime = false);
    // Of several hosts, this one may turn out not to be the one that is wanted.
    const sendEarly = target.others.length === 0 ? options.sendEarly : undefined;
    try {
      const there = atBinding(complete);
      const { user, password } = await logins.next(there, deadline);
      const open: Open = async (began) => {
        const socket = await openSocket(there.address, deadline);
        const opened = new PostgresConnection({
          target: { ...there, user },
          socket,
          password,
          cancel: (abandoned) => canceller.cancel(abandoned, options.waitUntil),
          lags,
          descriptions,
          ownTypes,
        });
        deadline.whenUp((failure) => opened.die(failure));
        try {
          await opened.login(began && { began, sendRead: () => sendEarly?.(opened) === true });
          return opened;
        } catch (error) {
          opened.die(socketFailure(error, "connecting"));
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

/** postgres.js would write an object as "[object Object]". */
const TEXT: TypeEntry = { to: 25, from: [], serialize: knownText, parse: String };

/** postgres.js writes whatever is not `true` as false, also "true" and 1; the server knows what they mean. */
const BOOL: TypeEntry = {
  to: 16,
  from: [16],
  serialize: (value) => value === true ? "t" : value === false ? "f" : parameterText(value),
  parse: (text) => text === "t",
};

/** As postgres.js has it, but that an edge endpoint can write a document with all of its digits. */
const JSON_DOCUMENT: TypeEntry = {
  to: 114,
  from: [114, 3802],
  serialize: (value) => JSON.stringify(value),
  parse: parseDocument,
};

function withTypes(target: Target): Target {
  // Entries of the caller come last: they may know a type better.
  const types = { bool16: BOOL, text25: TEXT, json: JSON_DOCUMENT, ...target.types };
  const { parsers = {}, serializers = {} } = typeTables(types);
  return { ...target, types: { ...arrayTypes(parsers, serializers), ...types } };
}
