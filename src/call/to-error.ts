/**
 * The errors of a call: one class for each decision that the caller can make. They contain no parameter, URL or password.
 *
 * @module
 */

import {
  AbortedError,
  AmbiguousWriteError,
  CircuitOpenError,
  ConflictError,
  DeadlineError,
  type ErrorFacts,
  ExhaustedError,
  type HoldfastError,
  NoEndpointError,
  QueryError,
  UnavailableError,
  UnreplicatedWriteError,
  UsageError,
} from "../errors.ts";
import { INVALID_INPUT } from "../model/error.ts";
import type { Failure, ServerReport } from "../model/failure.ts";
import type { Executed, OutcomeKind } from "../model/outcome.ts";
import type { Member } from "../model/topology.ts";
import { isOtherRequestIo } from "../outcomes/other-request-io.ts";
import { columnCaseAdvice } from "../outcomes/column-advice.ts";
import { lastingRefusalAdvice } from "../outcomes/lasting.ts";
import { listAdvice } from "../outcomes/list-advice.ts";
import { fullPoolAdvice } from "../outcomes/full-pool-advice.ts";
import { redact } from "../outcomes/redact.ts";
import type { NoEndpoint } from "../routing/select-endpoint.ts";
import { atAddress } from "../outcomes/address.ts";
import { causeOf, detailsOfFailure, withFailure } from "../outcomes/error-details.ts";
import type { CallClient, ClassifiedFailure, Operation } from "./state.ts";
import { detailsOfLastError, lastErrorOf, mainError } from "../health/unavailable-reason.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { secretsOf } from "./operation.ts";
import { factsOf } from "./prepare-operation.ts";
import { endpointsOf } from "../topology/find-endpoints.ts";
import { replacedPrimaryOf } from "../health/replaced-primary.ts";
import { replacedPrimaryAdvice } from "../model/replaced-primary.ts";
import { whyPassedOver } from "../topology/rules/system-identifier.ts";
import { describeNow } from "../health/server-description.ts";

/** Cloudflare Workers: a connection can only be used in the request that opened it. */
export const OTHER_REQUEST: string =
  "This session belongs to another request, or to one that is over: its connections cannot be used here. " +
  "Keep no session in a global: call the client itself, inside sessionPerRequest(db, handler)";

/** The last attempt of a call, with the parts from which its error is made. */
interface LastAttempt extends ClassifiedFailure {
  /** The failure's message without secrets. */
  readonly message: string;
  /** The endpoint and the number of the attempt, as a part of a sentence. */
  readonly where: string;
  /** Returns the text, unless the endpoint is another holdfast (`remote`), whose message is already complete. */
  readonly worded: (text: string) => string;
  readonly queryError: (facts: ErrorFacts) => QueryError;
}

/** The error of a call whose last attempt failed. `because`: why there is no further attempt. */
export function toError(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
  because: string,
): HoldfastError {
  const { outcome: { kind, executed, retryAfterMs }, failure } = failed;
  const reported = failed.earlier ?? failure;
  if (reported) operation.native?.onFailure?.(reported);
  const last = describeAttempt(endpoint, operation, failed);
  const plain: ErrorFacts = {
    executed: executedAfterAll(operation, executed),
    endpoint: endpoint.id,
    attempts: operation.attempts,
    kind,
    retryAfterMs,
    ...detailsOfFailure(reported, secretsOf(operation)),
  };
  const facts: ErrorFacts = { ...plain, cause: underlyingCause(operation, last, plain) };
  if (failure && isOtherRequestIo(failure)) {
    return new UsageError(OTHER_REQUEST, facts);
  }
  if (facts.executed === "unknown" && operation.safety === "write" && kind !== "aborted") {
    return withFailure(ambiguousWriteError(operation, last, facts), reported);
  }
  // A session that made itself read-only is refused the same way on a primary.
  const isReadOnlySession = kind === "readOnly" &&
    (operation.pinnedConnection?.lease !== undefined || endpoint.member.role === "primary");
  const error = isReadOnlySession
    ? last.queryError(facts)
    : errorOfKind(operation, last, facts, because);
  return withFailure(error, reported);
}

function describeAttempt(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): LastAttempt {
  const { outcome, failure } = failed;
  const message = failure ? redact(failure, secretsOf(operation)) : failed.message;
  const at = outcome.executed === "no" && outcome.kind !== "readOnly" ? atAddress(endpoint) : "";
  const attempt = operation.attempts > 1 ? ` (attempt ${operation.attempts})` : "";
  return {
    ...failed,
    message,
    where: `on endpoint "${endpoint.id}"${at}${attempt}`,
    worded: (text) =>
      outcome.relayed === undefined ? text : `${message} (via endpoint "${endpoint.id}")`,
    queryError: (facts) => {
      const advice = failure ? statementAdvice(failure, operation) : "";
      // A value that its type cannot hold has no code.
      if (failure?.origin === "client" && !failure.code) facts = { ...facts, ...INVALID_INPUT };
      return new QueryError(message + advice, failure?.code, reportOf(failure, operation), facts);
    },
  };
}

/** What to write instead, for the mistakes that the database's message does not explain. */
function statementAdvice(failure: Failure, { batch, statement, native, scope }: Operation): string {
  const lacksColumnCase = !native && !scope.client.settings.columnOfKey;
  return listAdvice(failure, batch?.statements ?? [statement]) +
    (lacksColumnCase ? columnCaseAdvice(failure) : "");
}

/** The signal's reason, or the error of the database or the network in its own words, for callers that compare them. */
function underlyingCause(
  operation: Operation,
  { outcome: { kind }, failure, earlier, queryError }: LastAttempt,
  facts: ErrorFacts,
): unknown {
  if (operation.signal?.aborted === true) return operation.signal.reason;
  const isRefusal = kind === "statement" || kind === "cancelled" || kind === "readOnly";
  if (facts.sqlState !== undefined && failure?.origin === "server" && !isRefusal) {
    return queryError(facts);
  }
  return causeOf(failure?.origin === "network" ? failure : earlier, secretsOf(operation));
}

function ambiguousWriteError(
  operation: Operation,
  { outcome, failure, message, where, worded, queryError }: LastAttempt,
  facts: ErrorFacts,
): HoldfastError {
  // The database answered this attempt with an error: it becomes the cause, with its constraint and report.
  const isAnswer = failure?.origin === "server" && failure.connection === "usable" &&
    outcome.executed === "unknown" && !operation.pinnedConnection &&
    !operation.batch;
  const cause = isAnswer && facts.cause === undefined ? queryError(facts) : facts.cause;
  const more = isAnswer ? halfDone(operation) : afterSent(operation, outcome.kind);
  return new AmbiguousWriteError(worded(`${message} ${where}, ${more}`), { ...facts, cause });
}

function errorOfKind(
  operation: Operation,
  last: LastAttempt,
  facts: ErrorFacts,
  because: string,
): HoldfastError {
  const { outcome, message, where, worded } = last;
  switch (outcome.kind) {
    case "statement":
    case "cancelled":
      return last.queryError(facts);
    case "conflict":
      return new ConflictError(
        operation.pinnedConnection?.isPartlyCommitted
          ? message
          : worded(`${message}; nothing was committed: run the whole transaction again`),
        last.failure?.code,
        facts,
      );
    case "unreplicated":
      return new UnreplicatedWriteError(
        worded(
          `Committed ${where}, but no synchronous replica confirmed it (${message}): a failover may lose it`,
        ),
        facts,
      );
    case "aborted":
      return new AbortedError(
        outcome.executed === "no"
          ? `${message} while the call waited for a connection ${where}`
          : `${message} while the statement ran ${where}`,
        facts,
      );
    case "exhausted":
      return new ExhaustedError(worded(exhaustedMessage(operation, last)), facts);
    case "timeout":
      return new DeadlineError(
        worded(deadlineMessage(operation, last)),
        operation.timeoutMs,
        facts,
      );
    case "readOnly":
    case "unavailable":
    case "disconnected":
    case "overloaded":
    case "misconfigured":
  }
  const { client } = operation.scope;
  // The refusal is about all servers of the dispute, and names them.
  if (client.topology.disputed && outcome.kind === "misconfigured" && !last.failure) {
    return new UnavailableError(message, facts);
  }
  // Advice follows the first sentence, and stays at the end.
  const text = message.replace(/\.$/, "").replace(
    /(?=\. [A-Z])|$/,
    () => ` ${where}; no further attempt, because ${because}`,
  );
  const wait = client.hooks.describeWait(client, operation);
  const advice = fullPoolAdvice(last.failure) +
    lastingRefusalAdvice({ kind: outcome.kind, message });
  return new UnavailableError(worded(text + wait + advice) + otherPrimaries(client), facts);
}

function exhaustedMessage(
  operation: Operation,
  { failure, earlier, message }: LastAttempt,
): string {
  const text = `${message.replace(/\.$/, "")}; the statement did not run`;
  const refusal = failure ?? earlier;
  if (refusal) return text + fullPoolAdvice(refusal);
  const option = hasOptions(operation) ? " (pool.max)" : "";
  return `${text}. Allow more connections${option}, or send less at once`;
}

function deadlineMessage(
  operation: Operation,
  { outcome, failure, message, where }: LastAttempt,
): string {
  if (outcome.executed !== "no") return `${message} ${where}${moreTime(operation)}`;
  const timeoutMs = Math.round(operation.timeoutMs);
  const usage = failure ? "" : ` (${message})`;
  return `The deadline of ${timeoutMs} ms passed while the call waited for a connection ${where}${usage}`;
}

/** Whether any attempt may have run the statement. Of a transaction without a commit, nothing is kept. */
function executedAfterAll(operation: Operation, last: Executed): Executed {
  const { pinnedConnection, safety } = operation;
  // Outside a transaction a read commits what it writes through a view.
  const commits = safety === "write" || operation.mayCommit ||
    safety === "read" && pinnedConnection?.commits === true;
  if (pinnedConnection && !commits) return "no";
  return last === "no" && operation.mayHaveRun ? "unknown" : last;
}

/** The error of a call for which no endpoint was found, with the last failure of each endpoint that it could have used. */
export function noEndpointError(
  client: CallClient,
  operation: Operation,
  nowhere: NoEndpoint,
): HoldfastError {
  const among = endpointsOf(
    client,
    nowhere.because === "circuits" ? nowhere.members : client.topology.members,
  );
  const errors = among.flatMap((one) => lastErrorOf(one) ?? []);
  // A refused login says more than a host that is down.
  const lastError = mainError(errors);
  const facts: ErrorFacts = {
    ...factsOf(operation),
    kind: lastError?.kind,
    ...detailsOfLastError(lastError),
  };
  const wait = client.hooks.describeWait(client, operation) + lastingRefusalAdvice(lastError);
  const map = describeEndpoints(client, among);
  if (nowhere.because === "circuits") {
    // The call has waited for an answer, and the failures were too few to open the circuit.
    if (among.some((one) => describeNow(client, one).phase === "closed")) {
      return new UnavailableError(
        `No endpoint that may serve this ${operation.work} has answered in time: ${map}${wait}`,
        facts,
      );
    }
    return new CircuitOpenError(
      `Every endpoint that may serve this ${operation.work} has an open circuit: ${map}` +
        nextTrial(operation, nowhere.retryAfterMs) + wait,
      { ...facts, retryAfterMs: nowhere.retryAfterMs },
    );
  }
  const wanted = wantedBy(operation);
  // An endpoint of unknown role that fails may be the one that is needed: the topology is not what is wrong.
  const unasked = among.find((one) => one.member.role === "unknown" && lastErrorOf(one));
  if (unasked) {
    const reason = lastErrorOf(unasked)?.message.replace(/\.$/, "");
    const cause = `Endpoint "${unasked.id}"${atAddress(unasked)}: ${reason}`;
    const others =
      `. Not every endpoint could be asked for its role, and ${wanted} is needed: ${map}`;
    return new UnavailableError((among.length === 1 ? cause : cause + others) + wait, facts);
  }
  return new NoEndpointError(
    `There is no suitable endpoint: ${wanted} is needed; endpoints: ${map}${wait}${
      adviceFor(client.topology.members, operation)
    }`,
    facts,
  );
}

/** While a call waits, health checks try the server, whenever its circuit would admit a trial. */
function nextTrial({ waitedMs }: Operation, retryAfterMs: number | undefined): string {
  if (retryAfterMs === undefined) return ". It is held open by hand until release()";
  return waitedMs > 0 ? "" : `. The next trial is due in ${Math.ceil(retryAfterMs)} ms`;
}

/** What to do if a primary is needed, and every endpoint has the role of a replica. */
function adviceFor(members: readonly Member[], operation: Operation): string {
  const { work, preference } = operation;
  const needsPrimary = work === "write" || preference.mode === "primary";
  if (!needsPrimary || members.some(({ role }) => role !== "replica")) return "";
  const reader = members.find(({ endpoint, said: lastReport }) =>
    endpoint.access === "readOnly" && lastReport?.report.role === "primary"
  );
  if (reader) {
    return `. Endpoint "${reader.endpoint.id}" leads to a primary, but is declared readOnly: check the addresses`;
  }
  return `. Add the primary's address${
    work === "read" && hasOptions(operation)
      ? ', or allow replicas with readPreference: "primaryPreferred"'
      : ""
  }`;
}

function wantedBy({ work, preference: { mode, tags, maxLagMs } }: Operation): string {
  if (work === "write") return "a primary for this write";
  return `an endpoint for a read with preference "${mode}"` +
    (tags.length > 0 ? " and the tags it asks for" : "") +
    (maxLagMs === undefined || mode === "primary" ? "" : `, at most ${maxLagMs} ms behind,`);
}

/** Each endpoint with its role, the reason why calls avoid it, and its last failure. */
export function describeEndpoints(
  client: CallClient,
  endpoints: readonly HealthEndpoint[] = [...client.endpoints.values()],
): string {
  let length = 0;
  return endpoints.map((endpoint) => {
    const { role, reasons: [reason = role] } = describeNow(client, endpoint);
    const error = lastErrorOf(endpoint);
    const at = error || role === "unknown" ? atAddress(endpoint) : "";
    const failure = error ? `: ${length < MAX_REASONS_LENGTH ? error.message : error.kind}` : "";
    length += failure.length;
    return `${endpoint.id} (${role}${at}${reason === role ? "" : `, ${reason}`}${failure})`;
  }).join(", ") + otherPrimaries(client);
}

/** Why the servers that run as primaries get no calls. */
function otherPrimaries(client: CallClient): string {
  return otherDatabases(client) + waysOut(client);
}

/** A sentence for each server that runs as a primary, but may be one of another database. */
function otherDatabases({ endpoints, topology }: CallClient): string {
  return [...endpoints.values()].map((endpoint) => {
    const why = whyPassedOver(topology, endpoint.member);
    if (why === undefined) return "";
    const name = `Endpoint "${endpoint.id}"${atAddress(endpoint)}`;
    return `. ${name} runs as a primary, but was passed over: ${why}. Check the addresses`;
  }).join("");
}

/** What to do while only a server that lacks writes runs as a primary. */
function waysOut(client: CallClient): string {
  const replaced = replacedPrimaryOf(client, client.runtime.clock.now());
  if (!replaced) return "";
  const steps = replacedPrimaryAdvice(replaced);
  const sentences = steps.map(({ text, command }) => command ? `${text} \`${command}\`.` : text);
  if (steps.some(({ command }) => command)) {
    sentences.push("In code, that is db.failover(from, to).");
  }
  return `. ${sentences.join(" ").slice(0, -1)}`;
}

/** After so many characters of failures, further endpoints show only the kind of theirs (our choice). */
const MAX_REASONS_LENGTH = 2_000;

/** The database's report of an error may contain parameter values. */
function reportOf(failure: Failure | undefined, operation: Operation): ServerReport {
  const report = { ...failure?.report };
  for (const field of ["detail", "hint"] as const) {
    if (failure && report[field]) report[field] = redact(failure, secretsOf(operation), field);
  }
  return report;
}

/** The second half of the message of an `AmbiguousWriteError`: what is known, and how to find out more. */
export function afterSent(operation: Operation, kind: OutcomeKind): string {
  if (operation.pinnedConnection?.isPartlyCommitted) return "after the statement was sent";
  const isCommit = operation.pinnedConnection !== undefined &&
    operation.statement.classification.intent === "transaction";
  const isWhole = isCommit || operation.batch !== undefined;
  const what = isCommit ? "transaction's COMMIT" : isWhole ? "batch" : "write";
  const whole = isWhole ? ", as a whole" : "";
  const sent = `after the ${what} was sent: it may or may not be committed${whole}`;
  const more = kind === "timeout" ? moreTime(operation) : "";
  // With an idempotency key, `exactly-once/` finds the outcome and completes the message.
  if (operation.hasIdempotencyKey) return `${sent}${more}`;
  const row = isWhole ? "one of its rows" : "what it writes";
  const yet = kind === "timeout" ? " (it may still be running, and commit later)" : "";
  const twice = isWhole ? "" : "; idempotent: true is for writes that are safe to repeat";
  const check =
    `${sent}. Ask the primary whether ${row} is there${yet}, and run it again only if not`;
  if (!hasOptions(operation)) return check;
  return `${check}. With exactlyOnce: true, or an idempotencyKey, holdfast finds out (docs/exactly-once.md)${twice}${more}`;
}

/** The same for a procedure or a script, which may have committed a part of its work before its error. */
function halfDone(operation: Operation): string {
  const transaction = hasOptions(operation) ? "transaction(async (tx) => { … })" : "a transaction";
  return "after it had begun: a part of its work may be committed. Check the data before you run it again. What " +
    `does not commit by itself is undone as a whole in ${transaction}`;
}

/** Advice after a timeout. */
function moreTime(operation: Operation): string {
  return hasOptions(operation)
    ? ". timeoutMs allows a call more time, and bulk: true is for migrations and reports"
    : "";
}

/** Whether the caller can follow advice that names holdfast's options. That of a drop-in's own client cannot. */
function hasOptions({ scope }: Operation): boolean {
  return scope.client.settings.knownAddress === undefined;
}
