/**
 * Why a client cannot listen.
 *
 * @module
 */

import { describeEndpoints } from "../call/to-error.ts";
import {
  type HoldfastError,
  isHoldfastError,
  NoEndpointError,
  QueryError,
  UnavailableError,
  UsageError,
} from "../errors.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { detailsOfLastError, lastErrorOf, mainError } from "../health/unavailable-reason.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";
import { atAddress } from "../outcomes/address.ts";
import { detailsOfFailure } from "../outcomes/error-details.ts";
import { redact } from "../outcomes/redact.ts";
import { asFailure } from "../pool/pool-failure.ts";
import type { Connector } from "../ports/connector.ts";
import type { SessionClient } from "../sessions/state.ts";

export function unsupported({ name, dialect }: Connector): HoldfastError {
  const advice = dialect === "postgres"
    ? "Listen with a client of holdfast/postgres, on the address of the database itself"
    : "Only PostgreSQL has LISTEN";
  return new UsageError(
    `The connector "${name}" does not support db.listen(): it receives no notifications. ${advice}`,
  );
}

export function needsDirectUrl(
  { id, connector }: HealthEndpoint,
  isCertain: boolean,
): HoldfastError {
  const advice = connector.transport === "http"
    ? 'a pooler in transaction mode. Listen with a client on the address of the database itself: without "-pooler" in ' +
      "the host at Neon, with port 5432 at PlanetScale"
    : "Hyperdrive or a pooler in transaction mode. Give holdfast/postgres the address of the database itself " +
      "as directUrl: postgres(url, { directUrl })";
  return new UsageError(
    `db.listen() needs a session of its own, and endpoint "${id}" ${isCertain ? "is" : "may be"} ` +
      `behind ${advice}` +
      (isCertain
        ? ""
        : '. For a pooler in session mode, set pooler: "session" beside the endpoint\'s id'),
    { endpoint: id },
  );
}

export function noPrimary(client: SessionClient): HoldfastError {
  const known = describeEndpoints(client);
  const message =
    `db.listen() needs a primary that answers and is not isolated; endpoints: ${known}`;
  const errors = [...client.endpoints.values()].flatMap((one) => lastErrorOf(one) ?? []);
  const last = mainError(errors);
  return last
    ? new UnavailableError(message, { kind: last.kind, ...detailsOfLastError(last) })
    : new NoEndpointError(message);
}

export function notOnPrimary({ id, connector }: HealthEndpoint): HoldfastError {
  const advice = connector.direct ? ". If this lasts, check its directUrl" : "";
  return new UnavailableError(
    `Cannot listen on endpoint "${id}": the connection does not lead to the present primary${advice}`,
    { endpoint: id, kind: "unavailable" },
  );
}

/** The error for what a connection has failed with. */
export function listenError(thrown: unknown, on: HealthEndpoint | undefined): HoldfastError {
  if (isHoldfastError(thrown)) return thrown;
  const failure = asFailure(thrown);
  const endpoint = on?.id;
  const at = on && failure.phase === "connecting" ? atAddress(on, on.connector.direct) : "";
  const { kind } = classifyFailure(failure, "postgres");
  const facts = { kind, ...detailsOfFailure(failure), endpoint };
  const message = `Cannot listen on endpoint "${endpoint}"${at}: ${redact(failure)}`;
  return kind === "statement"
    ? new QueryError(message, facts.sqlState, {}, facts)
    : new UnavailableError(message, facts);
}

/** Whether a failed connect shows a database that is waking up. No probe may have found that yet. */
export function showsWaking(thrown: unknown, on: HealthEndpoint | undefined): boolean {
  if (on?.connector.scalesToZero !== true) return false;
  const { kind, isThere } = classifyFailure(asFailure(thrown), "postgres");
  return isThere === true && kind !== "misconfigured";
}

/** Whether another attempt would fail in the same way, until somebody changes the configuration. */
export function isLasting({ code, kind }: HoldfastError): boolean {
  return code === "USAGE" || kind === "misconfigured" || kind === "statement";
}
