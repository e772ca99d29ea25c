/**
 * A statement behind a pooler, on a server whose position was checked, for connections that send one statement at a
 * time. A pooler lends another server only when the server reports that it is ready and outside a transaction, so the
 * check opens one.
 *
 * @module
 */

import type { PositionCheck } from "../../../src/model/place.ts";
import type { RunOptions } from "../../../src/ports.ts";
import { type Ask, unlessRefused } from "./ask.ts";
import { placeOf, positionQuery } from "./replication-position.ts";

/** Any other text may begin a transaction. */
const QUERY = /^[\s(]*(?:select|with)\b/i;

/** A statement, and the connection that is to run it. */
export interface CheckedStatement<T> {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly options: RunOptions;
  readonly run: (text: string, options: RunOptions) => Promise<T>;
  readonly ask: Ask;
  readonly destroy: () => void;
}

/** Rejects with the check's failure or the statement's. What is no plain query gets a `rollback` as its first command. */
export async function runChecked<T>(
  check: PositionCheck,
  statement: CheckedStatement<T>,
): Promise<T> {
  const { text, params, options, run, ask, destroy } = statement;
  const { readOnly = false, prepare } = options;
  // At a higher level the statement would use the snapshot from before the wait.
  await ask(`begin isolation level read committed${readOnly ? " read only" : ""}`, false);
  const isOwn = !readOnly && params.length === 0 && !(prepare && QUERY.test(text));
  try {
    const query = positionQuery(check);
    const told = await unlessRefused(ask(query.text, true, query.params));
    const failure = check.judge(told && placeOf(told));
    if (failure !== undefined) throw failure;
    if (!isOwn) {
      const answer = await run(text, { ...options, readOnly: false });
      await ask(readOnly ? "rollback" : "commit", false);
      return answer;
    }
  } catch (error) {
    await ask("rollback", false).catch(destroy);
    throw error;
  }
  // In one message the server is kept, and the text begins and ends its transactions as it does by itself.
  return await run(`rollback; ${text}`, { ...options, prepare: false });
}
