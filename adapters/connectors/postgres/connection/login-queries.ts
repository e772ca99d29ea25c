/**
 * The queries that follow a login in one request: the identity query with the pipeline test, and the caller's.
 *
 * PostgreSQL runs the statements before one Sync in one transaction, and skips the rest after an error. A proxy may
 * not: pgpool-II sends each statement to the server that its text suggests, and still passes for a direct connection.
 * So the driver relies on neither until the connection has passed the pipeline test, which adds two messages:
 *
 * - The Close of a portal that does not exist is answered in its turn. A proxy that chooses a server for each statement
 *   has none for this message, and answers it at once. It stands between Bind and Execute, where the server still
 *   buffers its BindComplete, so the order does not depend on timing.
 * - The last query's portal can still be described after its Execute, so no proxy has ended the transaction. If another
 *   query followed that message, pgpool-II 4.3 would leave about one login in ten without a response.
 *
 * @module
 */

import { Failure } from "../../../../src/model/failure.ts";
import type { RawRow } from "../../../../src/model/result.ts";
import { isRefusal } from "../../../shared/postgres/admin/internal-query.ts";
import { mayBeRefusal, type Refusals } from "../../../shared/postgres/admin/refusals.ts";
import { SERVER } from "../../../shared/postgres/admin/server-processes.ts";
import type { LoginQuery, Target } from "../../../shared/postgres/config/options.ts";
import { serverFailure } from "../../../shared/postgres/protocol/failure.ts";
import type { Pipeline } from "./pipeline.ts";
import { INTERNAL_QUERY, Step } from "./step.ts";

/** The identity query for PostgreSQL-compatible servers that do not report a start time. */
const PID_QUERY = "select pg_backend_pid()";
/** The identity query proves that a server is reachable, and returns the backend's process ID and the start time. */
const IDENTITY_QUERIES = [`${PID_QUERY}, ${SERVER}`, PID_QUERY];
const NO_PORTAL = "34000";

export type { LoginQuery };

/**
 * Writes the request. Its response sets `status.pipelining`, and is passed to `answered`: the row of the identity
 * query, or `undefined` if the server has refused that. Returns whether the request includes the pipeline test.
 */
export function writeLoginQueries(
  pipeline: Pipeline,
  { target: { loginQuery }, refusals, extraQuery }: {
    readonly target: Target;
    readonly refusals: Refusals;
    readonly extraQuery: LoginQuery | undefined;
  },
  lost: (failure: Failure) => void,
  answered: (row: RawRow | undefined) => void,
): boolean {
  const { writes, status } = pipeline;
  const identity = IDENTITY_QUERIES.find((one) => refusals.allows(one)) ?? "";
  const isTested = identity !== "" && !status.isSingleUser && !refusals.splitsPipelines;
  const texts = [identity];
  const extras = extraQuery ? [extraQuery] : [];
  if (loginQuery && refusals.allows(loginQuery.text)) extras.push(loginQuery);
  if (isTested) {
    writes.parse("", identity, []).bind("", []).close("holdfast_none", "P");
    writes.describe("P").execute(0);
    for (const { text } of extras) {
      texts.push(text);
      writes.parse("", text, []).bind("", []).describe("P").execute(0);
    }
    writes.describe("P").sync();
  } else writes.query(identity);
  const sentAt = performance.now();
  expectAnswers(pipeline, texts, lost, ([own, ...rest], failure) => {
    if (!own && failure && isRefusal(failure)) refusals.note(identity, failure);
    status.pipelining = "unknown";
    if (own && isTested) {
      status.pipelining = "whole";
      refusals.splitsPipelines ||= own.followsClose || failure?.code === NO_PORTAL;
      for (const [index, query] of extras.entries()) {
        const answer = rest[index]?.answer ?? failure;
        if (answer) query.answered(answer, performance.now() - sentAt);
      }
      if (loginQuery && extras[rest.length] === loginQuery && mayBeRefusal(failure)) {
        refusals.note(loginQuery.text, failure);
      }
    }
    if (refusals.splitsPipelines) status.pipelining = "split";
    answered(own && (rowsOf(own)[0] ?? []));
  });
  return isTested;
}

/** Queues the request whose messages were written. `answered` gets the steps that have succeeded. */
export function expectAnswers(
  pipeline: Pipeline,
  texts: readonly string[],
  lost: (failure: Failure) => void,
  answered: (steps: readonly Step[], failure: Failure | undefined) => void,
): void {
  const steps = texts.map((text) => new Step(text, [], INTERNAL_QUERY));
  pipeline.add({
    steps,
    next: 0,
    end: steps.length,
    lost,
    ready(error) {
      const failure = error instanceof Failure ? error : error && serverFailure(error, "answering");
      answered(steps.filter((step) => step.result), failure);
    },
  });
}

export function rowsOf(step: Step | undefined): readonly RawRow[] {
  // The cast is safe, because `INTERNAL_QUERY` requests raw rows.
  return (step?.answer.rows ?? []) as unknown[] as RawRow[];
}
