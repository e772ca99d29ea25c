/**
 * The queries that follow a login in one request: the identity query, the pipeline test, and the caller's.
 *
 * PostgreSQL runs the statements before one Sync in one transaction, and skips the rest after an error. A proxy may
 * not: pgpool-II sends each statement to the server that its text suggests, and still passes for a direct connection.
 * So the driver relies on neither until the connection has passed the pipeline test, which has two parts:
 *
 * - A statement that looks like a write and a plain read have the same transaction start, to the microsecond.
 * - The Close of a portal that does not exist is answered in its turn. A proxy that chooses a server for each statement
 *   has none for this message, and answers it at once. This finds the proxy even if it chose one server twice.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { RawRow } from "../../../src/model/result.ts";
import { isRefusal } from "../admin/internal-query.ts";
import { LIKE_A_WRITE } from "../admin/local-settings.ts";
import { mayBeRefusal, type Refusals } from "../admin/refusals.ts";
import { SERVER } from "../admin/server-processes.ts";
import type { LoginQuery, Target } from "../config/options.ts";
import { serverFailure } from "../protocol/failure.ts";
import type { Pipeline, Request } from "./pipeline.ts";
import { INTERNAL_QUERY, Step } from "./step.ts";

/** The identity query for PostgreSQL-compatible servers that do not report a start time. */
const PID_QUERY = "select pg_backend_pid()";
/** The identity query proves that a server is reachable, and returns the backend's process ID and the start time. */
const IDENTITY_QUERIES = [`${PID_QUERY}, ${SERVER}`, PID_QUERY];
const READ = "select now()";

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
  // Hyperdrive is known in advance, and gets an empty query, which is the cheapest.
  const { isHyperdrive } = pipeline.parts;
  const identity = isHyperdrive ? "" : IDENTITY_QUERIES.find((one) => refusals.allows(one)) ?? "";
  const isTested = identity !== "" && !status.isSingleUser && !refusals.splitsPipelines &&
    refusals.allows(LIKE_A_WRITE);
  const texts = isTested ? [identity, LIKE_A_WRITE, READ] : [identity];
  const extras = extraQuery ? [extraQuery] : [];
  if (loginQuery && refusals.allows(loginQuery.text)) extras.push(loginQuery);
  if (isTested) {
    texts.push(...extras.map(({ text }) => text));
    for (const text of texts) {
      writes.parse("", text, []).bind("", []).describe("P").execute(0);
      if (text === READ) writes.close("holdfast_none", "P");
    }
    writes.sync();
  } else writes.query(identity);
  const sentAt = performance.now();
  expectAnswers(pipeline, texts, lost, (steps, failure) => {
    const [own, write, read, ...rest] = steps;
    if (!own && failure && isRefusal(failure)) refusals.note(identity, failure);
    else if (own && !read && mayBeRefusal(failure)) refusals.note(LIKE_A_WRITE, failure);
    if (read !== undefined) {
      refusals.splitsPipelines ||= rowsOf(write).join() !== rowsOf(read).join() ||
        [own, write, read].some((step) => step?.followsClose);
      for (const [index, query] of extras.entries()) {
        const answer = rest[index]?.answer ?? failure;
        if (answer !== undefined) query.answered(answer, performance.now() - sentAt);
      }
      if (loginQuery && extras[rest.length] === loginQuery && mayBeRefusal(failure)) {
        refusals.note(loginQuery.text, failure);
      }
    }
    status.pipelining = refusals.splitsPipelines
      ? "split"
      : read || isHyperdrive
      ? "whole"
      : "unknown";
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
  const request: Request = {
    steps,
    next: 0,
    end: steps.length,
    lost,
    ready(error) {
      const failure = error instanceof Failure ? error : error && serverFailure(error, "answering");
      answered(failure ? steps.slice(0, request.next) : steps, failure);
    },
  };
  pipeline.add(request);
}

export function rowsOf(step: Step | undefined): readonly RawRow[] {
  // The cast is safe, because `INTERNAL_QUERY` requests raw rows.
  return (step?.answer.rows ?? []) as unknown[] as RawRow[];
}
