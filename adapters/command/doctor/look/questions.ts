/**
 * How a server is asked: each question has a deadline.
 *
 * @module
 */

import { type Connection, Failure } from "../../../../mod.ts";

/** How long to wait for each answer. */
export const ANSWER_MS = 3_000;

/** Asks one question; resolves to the first value of its one row. */
export type AskOne = (text: string) => Promise<unknown>;

export function askOver(connection: Connection): AskOne {
  return async (text) => {
    const { rows: [row] } = await answerOf(
      connection,
      connection.run(text, [], { prepare: false }),
    );
    return Object.values(row ?? {})[0];
  };
}

/** A connection that does not answer in time is cut. */
export function answerOf<T>(connection: Connection, work: Promise<T>): Promise<T> {
  return within(work, () => connection.destroy());
}

/** Settles with the work, or rejects when its time is over, after `cut` has ended it. */
export async function within<T>(work: Promise<T>, cut: () => void): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      cut();
      reject(
        new Failure({
          origin: "network",
          phase: "sent",
          message: `no answer within ${ANSWER_MS / 1_000} s`,
          connection: "broken",
        }),
      );
    }, ANSWER_MS);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

/** `undefined`: the role may not ask, or the server only speaks like PostgreSQL and does not know what is asked. */
export async function told<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof Failure && error.connection === "usable") return undefined;
    throw error;
  }
}

export function failureIn(error: unknown): Failure {
  if (error instanceof Failure) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new Failure({ origin: "client", phase: "sent", message, connection: "broken" });
}
