/**
 * Rows with types of the database's own that are new to the connector. Whether those are arrays only the server knows: the
 * rows are kept as they came, it is asked on the same connection, and then they are read. So the first answer is as right
 * as all others, and an answer without such types waits for nothing. Where the server does not tell, arrays stay text.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import type { Answer, RawRow } from "../../../../src/model/result.ts";
import { lineFailure } from "../../protocol/failure.ts";
import { typeQuery } from "../../types/user-defined-types.ts";
import { UNTOLD } from "../login.ts";
import { type Reading, readKept, type Shape, unreadable, withOwnTypes } from "./read-rows.ts";

/** Results as far as they are read here. */
interface Late {
  readonly shape: Shape;
  readonly rows: Answer["rows"];
}

interface LateSettle<T> {
  readonly resolve: (results: readonly T[]) => void;
  readonly reject: (failure: Failure) => void;
}

/** Reads what was kept of these results. */
export function readWithUnknownTypes<T extends Late>(
  results: readonly T[],
  reading: Reading,
  { resolve, reject }: LateSettle<T>,
): void {
  const { line, ownTypes } = reading;
  const lose = (failure: Failure): void => {
    line.die(failure);
    reject(failure);
  };
  const read = (): void => {
    let all: readonly T[];
    try {
      all = results.map((result) => isLate(result) ? readNow(result, reading) : result);
    } catch (error) {
      return lose(unreadable(error));
    }
    resolve(all);
  };
  const types = new Set(results.filter(isLate).flatMap(({ shape }) => shape.newTypes ?? []));
  const asked = [...types].filter((type) => ownTypes.isNew(type));
  if (asked.length === 0) return read();
  line.ask(typeQuery(asked), {
    resolve: ([answer]) => {
      // It was asked for texts.
      ownTypes.learn(asked, (answer?.rows ?? []) as unknown[] as RawRow[]);
      read();
    },
    reject: (failure) => {
      const isRefused = failure.connection !== "broken";
      if (isRefused && UNTOLD.has(failure.code ?? "")) ownTypes.giveUp();
      // The statement is committed, whatever became of the question: reported as failed, a write would run again.
      if (!line.inTransaction) return read();
      // The transaction is undone, with the connection or by the refusal, and can run again as a whole.
      if (isRefused) lose(lineFailure("CONNECTION_DESTROYED", "answering"));
      else reject(failure);
    },
  });
}

function isLate({ shape, rows }: Late): boolean {
  return shape.newTypes !== undefined && rows.length > 0;
}

function readNow<T extends Late>(result: T, reading: Reading): T {
  const shape = withOwnTypes(result.shape, reading);
  return { ...result, shape, rows: result.rows.map((kept) => readKept(shape, kept, reading)) };
}
