/**
 * Runs a statement whose rows are streamed: a read in a transaction that is rolled back, and a statement that may write in
 * one that is committed after its last row.
 *
 * @module
 */

import { isHoldfastError, type QueryOptions } from "../../../../mod.ts";
import type { QueryBody } from "../../../shared/api-format/statement.ts";
import { hasScope } from "../access/scope.ts";
import { isExplainOrShow, keepReadOnly, streamRows, type StreamTerms } from "../read-only/read.ts";
import { refuseWrite } from "../read-only/refuse.ts";
import { isNoSessionError, optionsOf, rolledBack, withAdvisoryUnlock } from "../read-only/run.ts";
import type { JsonBuffer } from "../results/json-buffer.ts";
import { isPlainQuery, type StatementRun } from "../results/run-statements.ts";

/** A statement of a request, and where it runs. */
export interface SourceQuery extends StatementRun {
  readonly body: QueryBody;
  readonly options: QueryOptions;
}

type SourceTerms = StreamTerms & { readonly signal: AbortSignal };
type OnRow = (row: JsonBuffer) => Promise<void> | undefined;

export interface RowSource {
  readonly mayWrite: boolean;
  run(terms: SourceTerms, onRow: OnRow): Promise<void>;
  /** Whether the statement may run again in the next way after this error, if no line was sent. */
  mayRunAgain(error: unknown): boolean;
}

/** The ways to stream a statement, in the order in which to try them. Throws a `Refusal` if the caller may not run it. */
export function rowSourcesOf(query: SourceQuery): RowSource[] {
  const { api, caller, session, options, body: { statement } } = query;
  const checked = hasScope(caller, "write") ? undefined : refuseWrite(statement, api.db.dialect);
  if (api.db.dialect !== "postgres" || isExplainOrShow(statement)) return [];
  if (checked !== undefined || isPlainQuery(api, statement)) return [readSource(query, checked)];
  const { client, reads } = session["~parts"];
  const { statements, queryType, intent } = session["~planOf"](statement).classification;
  const hasRows = statements === 1 &&
    (queryType === "select" ||
      /^(?:insert|update|delete|merge)$/.test(queryType) && /\breturning\b/i.test(statement));
  // A stream has no token and no retry of its commit. Over HTTP it would need a WebSocket, and the password.
  const hasToken = options.idempotencyKey !== undefined || client.settings.tokens.exactlyOnce;
  const mayStream = options.idempotent !== true && !hasToken &&
    [...client.endpoints.values()].every(({ connector }) => connector.transport === "socket");
  if (!hasRows || !mayStream) return [];
  // As with `db.query`, a read with an unknown function goes to a replica, which refuses it if it writes.
  const { mode } = reads.where(options.readPreference).preference ?? client.settings.readPreference;
  const triesReplica = mode !== "primary" && intent === "read";
  return (triesReplica ? [true, false] : [false]).map((readOnly) => writeSource(query, readOnly));
}

/** @param checked the classification of a read token's statement */
function readSource(
  { session, body, options }: SourceQuery,
  checked: { readonly callsUnknown?: boolean } | undefined,
): RowSource {
  const run: RowSource["run"] = async (terms, onRow) => {
    let hasRows = false, failure: Error | undefined;
    const own = { ...options, ...terms };
    await rolledBack(session, own, async (tx) => {
      const read = async (): Promise<void> => {
        await keepReadOnly(tx, body);
        await streamRows(tx, body, own, (row) => {
          hasRows = true;
          return onRow(row);
        });
      };
      await (checked ? withAdvisoryUnlock(tx, checked.callsUnknown === true, read) : read())
        .catch((error: Error) => {
          // Rows that were sent must not be repeated by a retry.
          if (!hasRows) throw error;
          failure = error;
        });
      return [];
    }).catch((error: Error) => failure ??= error);
    if (failure !== undefined) throw failure;
  };
  // A connector to another HTTP API cannot hold a transaction.
  return { mayWrite: false, run, mayRunAgain: isNoSessionError };
}

function writeSource({ session, body, options }: SourceQuery, readOnly: boolean): RowSource {
  return {
    mayWrite: true,
    run: (terms, onRow) => {
      const own = { ...options, ...terms };
      return session.transaction((tx) => streamRows(tx, body, own, onRow), {
        ...optionsOf(own),
        readOnly,
      });
    },
    // An ordinary call is retried after these errors, and may leave session state that a transaction may not.
    mayRunAgain: (error) =>
      isHoldfastError(error) && error.executed === "no" &&
      (error.code === "USAGE" || error.code === "CONFLICT" || error.kind === "readOnly"),
  };
}
