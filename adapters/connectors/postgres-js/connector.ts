/**
 * The postgres.js connector. It opens connections, and terminates the backend of a connection that is destroyed during
 * a statement.
 *
 * @module
 */

import type { ConnectSlot } from "../../../src/ports/connect-slots.ts";
import type { Connector, ConnectorProblem } from "../../../src/ports/connector.ts";
import { Refusals } from "../../shared/postgres/admin/refusals.ts";
import { Lags } from "../../shared/postgres/admin/replication-lag.ts";
import { type BackendProcess, SERVER } from "../../shared/postgres/admin/server-processes.ts";
import { urlOfBinding, warnOfCache } from "../../shared/postgres/config/hyperdrive.ts";
import { foreignOptions } from "../../shared/postgres/config/postgres-js-options.ts";
import { refuseToConnect } from "../../shared/postgres/config/raw-options.ts";
import { valueOptionsOf } from "../../shared/postgres/config/value-options.ts";
import {
  ConnectDeadline,
  withinDeadline,
} from "../../shared/postgres/connecting/connect-deadline.ts";
import { toHosts } from "../../shared/postgres/connecting/several-hosts.ts";
import { CANCEL_LIMIT_MS, Cancels } from "../../shared/postgres/protocol/cancel-request.ts";
import { connectionFailure, credentialsFailure } from "../../shared/postgres/protocol/failure.ts";
import { PostgresJsConnection } from "./connection.ts";
import { hostsOf, isBehindHyperdrive, isRemote, serverAddressOf } from "./hosts.ts";
import {
  endAtOnce,
  failureOf,
  newInstance,
  POOL_OPTIONS,
  type PostgresJsTarget,
} from "./instance.ts";
import { refuseIgnoredOptions } from "../../shared/postgres/connecting/ignored-tls.ts";
import { withProtection } from "./protection.ts";
import { timestampProblems } from "../../shared/postgres/types/timestamp-zone.ts";
import { parseStoredRows } from "../../shared/postgres/types/stored-rows.ts";
import {
  columnOfKeyIn,
  expandTransform,
  readTransform,
} from "../../shared/postgres/types/transform.ts";
import type { CustomType } from "../../shared/postgres/types/type-map.ts";
import { MAX_PARAMS, transformOf } from "./values.ts";
import { mayPrerender } from "../../shared/runtimes/prerender.ts";
import { pause } from "../../shared/web/wait.ts";

/** Creates a connector that uses the postgres.js module in `target.driver`. */
export function connectorOver(given: PostgresJsTarget): Connector {
  const problems = [...problemsOf(given)];
  const target = problems.length > 0 ? given : withProtection(given, problems);
  const serverAddress = problems.length > 0 ? undefined : serverAddressOf(target);
  const isCached = problems.length === 0 && given.options.cached !== false &&
    isBehindHyperdrive(given);
  return {
    name: "postgres-js",
    dialect: "postgres",
    transport: "socket",
    transactions: true,
    places: true,
    staleReads: isCached ? "cache" : undefined,
    appliesSettings: true,
    types: target.options.types,
    parseRows: (stored, options) => {
      const { timestamp } = target.options;
      // `TypeMap` accepts type definitions with missing members.
      const types = target.options.types as Record<string, CustomType> | undefined;
      const transform = transformOf(target.options);
      return parseStoredRows({ types, timestamp, transform }, stored, options);
    },
    valueOptions: () => valueOptionsOf(target.options, serverAddress?.startup?.()),
    columnOfKey: columnOfKeyIn(target.options.transform),
    mayNeedCaller: typeof (target.options.password ?? target.options.pass) === "function",
    maxParams: MAX_PARAMS,
    problems,
    serverAddress,
    isRemote: problems.length === 0 && isRemote(target),
    renew: () => connectorOver(given),
    connect: problems.length > 0 ? refuseToConnect("postgres-js", problems) : connectTo(target),
  };
}

function connectTo(given: PostgresJsTarget): Connector["connect"] {
  const hosts = hostsOf(given);
  if (hosts !== undefined) {
    return toHosts(hosts.targets.map(([name, one]) => [name, connectTo(one)]), hosts.type);
  }
  const memory = { lags: new Lags(), refusals: new Refusals() };
  const cancels = new Cancels();
  const isHyperdrive = isBehindHyperdrive(given);
  const address = serverAddressOf(given)?.hosts.join();
  if (isHyperdrive) warnOfCache(given.options);
  return async (options) => {
    if (options.signal?.aborted === true) throw connectionFailure("ABORT_ERR", "connecting");
    const deadline = new ConnectDeadline(options);
    let connection: PostgresJsConnection | undefined;
    let slot: ConnectSlot | undefined;
    try {
      const { ssl } = given.options;
      if (ssl && typeof ssl === "object") refuseIgnoredOptions(ssl);
      // postgres.js calls `Math.random` for a new connection, which Next.js allows only in a later task.
      if (mayPrerender()) await deadline.race(pause(1));
      const url = given.binding === undefined ? given.url : urlOfBinding(given.binding);
      const target = await withPassword({ ...given, url }, deadline);
      slot = deadline.takeSlot("socket", address);
      if (slot?.queued) await deadline.awaitSlot(slot);
      connection = new PostgresJsConnection({
        onConnectEnded: slot && (() => slot?.release()),
        target,
        timeoutMs: options.timeoutMs,
        memory,
        isHyperdrive,
        endSession: (process) =>
          cancels.begin(() => endSession(target, process), options.waitUntil),
      });
      await deadline.race(connection.open());
      slot?.release();
      return connection;
    } catch (error) {
      connection?.destroy();
      const failure = failureOf(error, "connecting");
      if (failure.code === "CONNECT_TIMEOUT" || failure.code === "ABORT_ERR") slot?.abandon();
      else slot?.release();
      throw failure;
    } finally {
      deadline.stop();
    }
  };
}

function problemsOf(target: PostgresJsTarget): readonly ConnectorProblem[] {
  const options: unknown = target.options;
  if (typeof options !== "object" || options === null) {
    return [{ path: "", value: typeof options, allowed: "a URL or an object of options" }];
  }
  // `url` and any other string as `transform` are options of `holdfast/postgres`. postgres.js would silently ignore them.
  if ("url" in options) {
    return [{ path: "url", value: "an option", allowed: "the URL as the first argument" }];
  }
  if ("transform" in options && typeof expandTransform(options.transform) === "string") {
    return [{
      path: "transform",
      value: "a string",
      allowed: '"camelColumns", or a postgres.js transform such as postgres.camel',
    }];
  }
  const invalid = [...timestampProblems(target.options.timestamp)];
  readTransform(target.options.transform ?? undefined, invalid);
  // `postgresJs()` has read a `connectionString`.
  invalid.push(...foreignOptions(options, true));
  if (invalid.length > 0) return invalid;
  try {
    const sql = newInstance(target);
    if (Symbol.for("holdfast.dropIn") in sql) {
      const allowed = 'the package postgres itself. Use connect(url) of "holdfast/postgres"';
      return [{ path: "", value: "an alias of holdfast/compat/postgres", allowed }];
    }
    // postgres.js does not export its version. `sslnegotiation` came with 3.4.8, and `batch` with 4.
    if (!Reflect.has(sql.options, "sslnegotiation") && !("batch" in sql)) {
      const value = "a release of postgres.js that reports success for a write whose commit fails";
      return [{
        path: "",
        value,
        allowed: "postgres 3.4.8 or later. Run npm install postgres@3.4.9",
      }];
    }
  } catch {
    // The error is not reported, because it may quote the URL with its password.
    const allowed = "a URL and options that postgres.js accepts";
    return [{ path: "url", value: "ones that it refuses", allowed }];
  }
  return POOL_OPTIONS.filter((name) => name in options).map((path) => {
    return { path, value: "an option of postgres.js's pool", allowed: "holdfast's pool option" };
  });
}

/**
 * Replaces a password function with its result. If postgres.js 3 called the function, an exception would become an
 * unhandled rejection.
 */
async function withPassword(
  target: PostgresJsTarget,
  deadline: ConnectDeadline,
): Promise<PostgresJsTarget> {
  const { pass, password = pass, ...others } = target.options;
  if (typeof password !== "function") return target;
  try {
    const text = await deadline.race(Promise.resolve().then(password));
    return { ...target, options: { ...others, password: text } };
  } catch (thrown) {
    throw credentialsFailure(thrown);
  }
}

/**
 * Stops an abandoned statement by terminating its backend. `cancel()` is not used, because in postgres.js 3 it causes
 * an unhandled rejection if the server is unreachable.
 */
async function endSession(
  target: PostgresJsTarget,
  { processId, server }: BackendProcess,
): Promise<void> {
  const sql = newInstance(target, { connect_timeout: CANCEL_LIMIT_MS / 1000, onnotice: () => {} });
  const text = `select pg_catalog.pg_terminate_backend($1) where ${SERVER} = $2`;
  try {
    await withinDeadline({ timeoutMs: CANCEL_LIMIT_MS }, sql.unsafe(text, [processId, server]));
  } finally {
    await endAtOnce(sql);
  }
}
