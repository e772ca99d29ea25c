/**
 * Reads a Hyperdrive binding's address and credentials at connect time, because global scope cannot read them.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { type HyperdriveTarget, unusableBinding, urlOfBinding } from "./hyperdrive.ts";
import { planTls } from "./tls.ts";
import { readUrl } from "./url.ts";

/** The target with its binding's current address and credentials. Throws a `Failure` if the binding is unusable. */
export function atBinding<T extends { hyperdrive: HyperdriveTarget | undefined }>(target: T): T {
  if (target.hyperdrive?.binding === undefined) return target;
  const problems: ConnectorProblem[] = [];
  const text = urlOfBinding(target.hyperdrive.binding);
  const { host, port = 5432, ...parts } = readUrl(text, problems);
  if (host === undefined || problems.length > 0) throw unusableBinding();
  const { tls = "disable", dbname: database, user, password } = parts;
  return {
    ...target,
    address: {
      host,
      port: Number(port),
      keepAliveMs: 0,
      tls: planTls(tls, host, false, parts.credentials),
    },
    database,
    user,
    password,
    credentials: undefined,
  };
}
