/**
 * `sql.begin()` and `sql.savepoint()`. They are holdfast's own, except on the one session of `max: 1`, and for a mode
 * or a `query_timeout`, which `db.transaction()` has no option for: there the statements are sent on a reserved connection.
 *
 * @module
 */

import {
  type Isolation,
  type ReservedConnection,
  type Transaction,
  UsageError,
} from "../../../../mod.ts";
import { leftOut, timeoutOf } from "../statements.ts";
import { PostgresError, rethrow } from "./errors.ts";
import type { Instance } from "./instance.ts";
import { resultOfWork } from "./returned-list.ts";
import { tagOf } from "./tag.ts";
import type { ISql } from "./types.ts";

export type Work = (sql: ISql) => unknown;

/** A transaction, or a savepoint in it. */
interface Scope {
  readonly parent: Scope | undefined;
  /** Of its statements. It fails with the first, even if its function has caught that. */
  readonly errors: unknown[];
  /** Whether another savepoint, which is neither inside nor around it, was open at the same time. */
  overlaps: boolean;
}

/** The modes that `db.transaction()` has options for. */
const USUAL_MODE =
  /^(?:isolation level (serializable|repeatable read|read committed))? ?(read only)?$/;

export async function begin(instance: Instance, given: string, work?: Work): Promise<unknown> {
  if (typeof work !== "function") {
    throw new UsageError("sql.begin() needs a function: sql.begin(async (sql) => { … })");
  }
  const mode = given.toLowerCase().replace(/[^a-z]+/g, " ").trim();
  const [usual, isolation, readOnly] = USUAL_MODE.exec(mode) ?? [];
  const { options, limit } = instance.config;
  if (usual !== undefined && options.max !== 1 && limit.timeoutMs === undefined) {
    const { value } = await instance.withSession((session) =>
      session.transaction((tx) => new Scopes(instance).run(tx, work), {
        timeoutMs: timeoutOf(session),
        readOnly: readOnly !== undefined,
        ...isolation && { isolation: isolation as Isolation },
      })
    );
    return value;
  }
  return await instance.withConnection(async (connection) => {
    const text = `begin ${mode}`.trim();
    await (limit.timeoutMs === undefined
      ? connection["~begin"](text)
      : connection.query(text, [], limit));
    const { value } = await new Scopes(instance).run(connection, work).catch(
      async (error: unknown) => {
        // If that fails, the connection is lost, and the transaction with it.
        await connection.query("rollback", [], limit).catch(() => {});
        throw error;
      },
    );
    // PostgreSQL answers ROLLBACK, and no error, to the COMMIT of a transaction in which a statement failed.
    if ((await connection.query("commit", [], limit)).command !== "ROLLBACK") return value;
    throw new UsageError(
      "The transaction was rolled back, not committed: a statement that was not awaited has failed",
    );
  });
}

/** The scopes of one transaction. */
class Scopes {
  readonly #instance: Instance;
  readonly #outermost: Scope = { parent: undefined, errors: [], overlaps: false };
  readonly #openSavepoints = new Set<Scope>();
  #count = 0;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  /** The result is in an object, because holdfast would await a list again, by its own rules. */
  async run(
    on: Transaction | ReservedConnection,
    work: Work,
    scope: Scope = this.#outermost,
  ): Promise<{ value: unknown }> {
    const { errors } = scope;
    const savepoint = (first: unknown, ...rest: unknown[]): Promise<unknown> => {
      const ofTemplate: Work = (sql) => Reflect.apply(sql, undefined, [first, ...rest]);
      const inner = Array.isArray(first) ? ofTemplate : (rest[0] ?? first) as Work;
      const own = { parent: scope, errors: [], overlaps: false };
      const ended = "savepoint" in on
        ? on.savepoint((tx) => this.run(tx, inner, own))
        : this.#savepoint(on, inner, own);
      return ended.then(({ value }) => value, rethrow);
    };
    const prepare = leftOut("prepare()", "Send begin and prepare transaction on sql.reserve()");
    const sql = tagOf({
      ...this.#instance.placeOn(on),
      onError: (error) => void errors.push(error),
    });
    try {
      const returned = work(Object.assign(sql, { savepoint, prepare }));
      const value = await resultOfWork(returned, on);
      if (errors.length > 0) throw errors[0];
      return { value };
    } catch (error) {
      // 25P02 only says that an earlier statement has failed.
      throw error instanceof PostgresError && error.code === "25P02" ? errors[0] ?? error : error;
    }
  }

  async #savepoint(on: ReservedConnection, work: Work, scope: Scope): Promise<{ value: unknown }> {
    const name = `s${this.#count++}`, { limit } = this.#instance.config;
    for (const other of this.#openSavepoints) {
      if (!isAround(other, scope)) other.overlaps = scope.overlaps = true;
    }
    this.#openSavepoints.add(scope);
    try {
      await on.query(`savepoint ${name}`, [], limit);
      return await this.run(on, work, scope);
    } catch (error) {
      if (scope.overlaps) this.#outermost.errors.push(new UsageError(OVERLAP, { cause: error }));
      await on.query(`rollback to ${name}`, [], limit).catch((failure: unknown) =>
        this.#outermost.errors.push(failure)
      );
      throw error;
    } finally {
      this.#openSavepoints.delete(scope);
    }
  }
}

const OVERLAP =
  "The transaction was rolled back: a savepoint failed beside another one, whose changes its rollback would undo too. " +
  "Await each savepoint before the next";

function isAround(outer: Scope, { parent }: Scope): boolean {
  return parent !== undefined && (parent === outer || isAround(outer, parent));
}
