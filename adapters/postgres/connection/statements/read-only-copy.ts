/**
 * The second copy of a read: it runs in a read-only transaction, which is rolled back so that it notifies nobody either.
 *
 * @module
 */

import type { LimitedRead } from "../../../../src/model/limited-read.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { BoundText } from "../../../../src/model/transaction.ts";
import type { Connection, RunOptions } from "../../../../src/ports.ts";
import { NativeStatement } from "./native-statement.ts";
import { type Owner, ReadOnlyRun } from "./read-only-run.ts";
import type { StatementRunner } from "./run-statement.ts";

const WHOLE: Omit<LimitedRead, "raw"> = { maxRows: Infinity, maxBytes: Infinity, sizeOf: () => 0 };

/** One round trip if the statement can go in one message; three for a script, or if it has to be described first. */
export async function runReadOnlyCopy(
  connection: Owner & Pick<Connection, "run">,
  runner: StatementRunner,
  { text, params }: BoundText,
  options: RunOptions,
): Promise<Answer> {
  const { prepare, protocol, mayStay = true, raw = false } = options;
  const sent = !prepare
    ? undefined
    : protocol === undefined
    ? runner.choose(text, params, raw, mayStay)
    : new NativeStatement(text, params);
  const answer = sent && await new ReadOnlyRun(connection, runner, { ...WHOLE, raw }).runSent(sent);
  if (answer !== undefined) return answer;
  await connection.run("begin read only", [], { prepare: false });
  try {
    return await connection.run(text, params, { ...options, readOnly: false });
  } finally {
    await connection.run("rollback", [], { prepare: false }).catch(() => connection.destroy());
  }
}
