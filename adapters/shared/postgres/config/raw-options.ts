/**
 * Checks the names and types of a connector's options, which may come from untyped JavaScript.
 *
 * @module
 */

import type {
  Connection,
  ConnectOptions,
  Connector,
  ConnectorProblem,
} from "../../../../src/ports/connector.ts";
import { clientFailure, connectFailure } from "../protocol/failure.ts";
import { Inspector, kindOf, type Rules } from "../../../../src/ports/inspector.ts";

/** How an error message describes an address that is `undefined`. */
export const UNSET = "undefined (is its environment variable set?)";

/** Reads a URL or an options object. Never throws: unknown and mistyped options are dropped and added to `problems`. */
export function readRawOptions<T extends { readonly url?: string | undefined }>(
  given: unknown,
  rules: Rules<T>,
  problems: ConnectorProblem[],
): Partial<T> {
  // The cast is safe, because every connector's options have a string `url`.
  if (typeof given === "string") return { url: given } as Partial<T>;
  if (given instanceof Promise) {
    problems.push({
      path: "",
      value: "a promise",
      allowed: "a URL or an object of options. Use await",
    });
    return {};
  }
  if (typeof given !== "object" || given === null) {
    const value = given === undefined ? UNSET : kindOf(given);
    problems.push({ path: "", value, allowed: "a URL or an object of options" });
    return {};
  }
  const inspector = new Inspector(kindOf);
  const defined = Object.entries(given).filter(([, value]) => value !== undefined);
  const options = inspector.group<Partial<T>>("", Object.fromEntries(defined), rules);
  problems.push(...inspector.problems);
  return options;
}

/** Creates the `connect` of a connector with invalid options. Every call rejects with a list of those options. */
export function refuseToConnect(
  name: string,
  problems: readonly ConnectorProblem[],
): (options: ConnectOptions) => Promise<Connection> {
  const paths = problems.map(({ path }) => path === "" ? "neither a URL nor an object" : path);
  const message = `The ${name} connector has invalid options: ${paths.join(", ")}`;
  return () => Promise.reject(clientFailure(message, "OPTION", "connecting", "broken"));
}

/** Creates a `connect` that sends nothing, so that only the first statement shows whether the server is reachable. */
export function connectLazily(
  create: (options: ConnectOptions) => Connection,
): Connector["connect"] {
  return (options) =>
    options.signal?.aborted === true
      ? Promise.reject(connectFailure("ABORT_ERR"))
      : Promise.resolve(create(options));
}
