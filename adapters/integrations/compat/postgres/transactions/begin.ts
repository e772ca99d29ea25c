/**
 * `sql.begin()` and `sql.savepoint()`. They are holdfast's own, except on the one session of `max: 1`, and for a mode
 * or a `query_timeout`, which `db.transaction()` has no option for: there the statements are sent on a reserved connection.
 *
 * @module
 */

import {
  findHoldfastError,
  type Isolation,
  type ReservedConnection,
  type Session,
} from "../../../../../mod.ts";
import { timeoutOf } from "../../statements.ts";
import { addAddress, toStatementError } from "../errors.ts";
import type { Instance } from "../instance.ts";
import { whenLost } from "../one-session/one-connection.ts";
import { traceOf } from "../tracing.ts";
import { Pinned } from "./pinned.ts";
import { modeOf, type Outcome, type Run, Scopes, type Work, workOf } from "./scopes.ts";
import { withdrawable } from "../statements/cancellation.ts";

/** The modes that `db.transaction()` has options for. */
const USUAL_MODE =
  /^(?:isolation level (serializable|repeatable read|read committed))? ?(read only)?$/;

export function begin(instance: Instance, first: string | Work, second?: Work): Promise<unknown> {
  const pinned = new Pinned(instance), scopes = new Scopes(pinned, modeOf(first));
  return withdrawable(instance.stats, (onConnection) => {
    const run = async () => await runScopes(instance, scopes, workOf(first, second), onConnection);
    const trace = traceOf("transaction", instance.config);
    if (!trace) return run();
    return trace.start({ mode: typeof first === "string" ? first : "" }, run).then((result) => {
      trace.finish({ outcome: scopes.outcome, result });
      return result;
    }, (error: unknown) => {
      trace.finish({
        outcome: findHoldfastError(error)?.executed === "unknown" ? null : "rollback",
        error,
      });
      throw error;
    });
  });
}

async function runScopes(
  instance: Instance,
  scopes: Scopes,
  work: Work,
  onConnection: () => void,
): Promise<unknown> {
  const { pinned, mode } = scopes;
  try {
    return await scopes.outermost(work, (run) => {
      const start: Run = async (on) => {
        onConnection();
        return await run(on);
      };
      return instance.hasOwnTransactions && USUAL_MODE.test(mode)
        ? instance.withSession((session) => inTransaction(session, pinned, mode, start))
        : instance.withConnection((on) => onReserved(on, pinned, mode, start));
    });
  } catch (thrown) {
    const error = toStatementError(thrown, instance.config.limit.timeoutMs);
    addAddress(error, instance.config.options);
    const own = pinned.mayHaveCommitted ? findHoldfastError(error) : undefined;
    if (own?.executed === "no") Object.assign(own, { executed: "unknown" });
    throw error;
  }
}

function inTransaction(session: Session, pinned: Pinned, mode: string, run: Run): Promise<Outcome> {
  const [, isolation, readOnly] = USUAL_MODE.exec(mode) ?? [];
  pinned.session = session;
  async function afterHandOver(ended: Promise<Outcome>): Promise<Outcome> {
    const connection = pinned.handedOver;
    if (!connection) return await ended;
    try {
      return await pinned.endAfter(ended, connection);
    } finally {
      void connection.release();
    }
  }
  return session.transaction((tx) => {
    const ended = run(tx), next = () => afterHandOver(ended);
    return ended.then(next, next);
  }, {
    timeoutMs: timeoutOf(session),
    readOnly: readOnly !== undefined,
    ...isolation && { isolation: isolation as Isolation },
  });
}

function onReserved(
  on: ReservedConnection,
  pinned: Pinned,
  mode: string,
  run: Run,
): Promise<Outcome> {
  return pinned.transaction(on, `begin ${mode}`.trim(), () =>
    new Promise((resolve, reject) => {
      // Its function may wait for a long time, and all other statements of `max: 1` with it.
      // If a statement runs at that moment, its own error says more.
      const stop = whenLost(on, (error) => pinned.noteLoss(on, error) && reject(error));
      run(on).finally(stop).then(resolve, reject);
    }));
}
