/**
 * The tags: that of `postgres()`, of a transaction, and of a reserved connection.
 *
 * @module
 */

import {
  type Isolation,
  type ReservedConnection,
  type Transaction,
  UsageError,
} from "../../../../mod.ts";
import { type Plan, planFor } from "../../../../src/statement/statement-cache.ts";
import { EMPTY, raw } from "../../../../src/statement/tag/compose.ts";
import { fragment, withRewrite } from "../../../../src/statement/tag/fragment.ts";
import { nodeModule } from "../../../shared/postgres/protocol/node-modules.ts";
import { JSONB } from "../../../shared/postgres/types/type-oids.ts";
import { leftOut, timeoutOf } from "../statements.ts";
import type { Config } from "./config.ts";
import { PostgresError, toPostgresError } from "./errors.ts";
import { Dynamic, templateOf } from "./fragments.ts";
import { Instance } from "./instance.ts";
import { arrayOf, Typed } from "./parameters.ts";
import { createQuery, type Place } from "./query.ts";
import { CLOSE } from "./send.ts";
import type { ISql, Sql } from "./types.ts";

type Work = (sql: ISql) => unknown;
type Note = ((plan: Plan) => void) | undefined;

export function rootTag(config: Config): Sql {
  const instance = new Instance(config);
  const root: Place = {
    config,
    handle: instance.given,
    run: instance.run.bind(instance) as Place["run"],
  };
  const members = {
    begin: (first: string | Work, second?: Work) =>
      (typeof first === "function"
        ? begin(instance, root, "", first)
        : begin(instance, root, first, second)).catch(rethrow),
    reserve: () =>
      new Promise((onReserved, onError) => {
        instance.withConnection((connection, note) =>
          new Promise((released) => {
            const place = pinned(root, connection, note);
            onReserved(Object.assign(tagOf(place), { release: () => released(undefined) }));
          })
        ).catch(onError);
      }).catch(rethrow),
    listen: (...given: Parameters<Instance["listen"]>) => instance.listen(...given).catch(rethrow),
    end: instance.end.bind(instance),
    options: Object.defineProperties({ ...config.options }, {
      parsers: FOR_DRIZZLE,
      serializers: FOR_DRIZZLE,
    }),
    CLOSE,
    END: CLOSE,
    PostgresError,
    subscribe: leftOut(
      "subscribe()",
      "Use sql.listen() with a trigger, or keep postgres.js for logical replication",
    ),
    largeObject: leftOut("largeObject()", "Use the functions lo_get() and lo_put()"),
    close: leftOut("close()", "Use sql.end(), or the option idle_timeout"),
  };
  const sql = Object.assign(tagOf(root), members);
  const get = leftOut("sql.parameters", "Use select current_setting(…)");
  return Object.defineProperty(sql, "parameters", { get }) as never; // the types of rows are the caller's claim
}

const FOR_DRIZZLE = {
  get: leftOut(
    "options.parsers or options.serializers",
    'For Drizzle, use drizzle(connect(url)) of "holdfast/drizzle"; else the option types',
  ),
};

function rethrow(error: unknown): never {
  throw toPostgresError(error);
}

const origins = new WeakMap<object, string>();

function tagOf(place: Place): ISql {
  const { toColumn, options: { types } } = place.config;
  function sql(first: unknown, ...rest: unknown[]): unknown {
    if (!Array.isArray(first) || !Array.isArray(Reflect.get(first, "raw"))) {
      return new Dynamic(first, rest, toColumn);
    }
    // The strings of a template are the same list each time that its line runs.
    if (!origins.has(first)) origins.set(first, String(new Error().stack).replace(/^.*\n.*/, ""));
    return createQuery(place, { text: templateOf(first, rest), origin: origins.get(first) });
  }
  const ofText = (read: () => string, given?: unknown, options?: { simple?: boolean }): unknown => {
    const values = Array.isArray(given) ? given : [];
    const { simple: isSimple = values.length === 0 } = options ?? { ...given as object };
    // It is read when it runs, so that an error is the statement's rejection.
    const text = fragment(["", ""], [withRewrite(EMPTY, () => raw(read()))]);
    return createQuery(place, { text, values, isSimple });
  };
  const typed = (value: unknown, type: number): Typed => new Typed(value, type);
  for (const [name, { to }] of Object.entries(types ?? {})) {
    Object.defineProperty(typed, name, { value: (value: unknown) => typed(value, to) });
  }
  const members = {
    unsafe: (text: unknown, ...more: [unknown?]) => ofText(() => String(text), ...more),
    file: (path: string | URL, ...more: [unknown?]) =>
      ofText(() => nodeModule("fs").readFileSync(path, "utf8"), ...more),
    json: (value: unknown) => typed(value, JSONB),
    array: arrayOf,
    typed,
    types: typed,
    notify: async (channel: string, payload: unknown) =>
      await sql`select pg_notify(${channel}, ${String(payload)})`,
  };
  return Object.assign(sql, members) as never; // the types of rows are the caller's claim
}

function pinned(
  { config, handle }: Place,
  on: Transaction | ReservedConnection,
  note: Note,
): Place {
  return {
    config,
    handle: handle && on,
    run(text, work) {
      const plan = planFor(on["~statementOwner"].client.plans, text, "postgres");
      note?.(plan);
      return work(on, plan);
    },
  };
}

/** The modes that `db.transaction()` has options for. */
const USUAL_MODE =
  /^(?:isolation level (serializable|repeatable read|read committed))? ?(read only)?$/;

async function begin(
  instance: Instance,
  root: Place,
  given: string,
  work?: Work,
): Promise<unknown> {
  if (typeof work !== "function") {
    throw new UsageError("sql.begin() needs a function: sql.begin(async (sql) => { … })");
  }
  const mode = given.toLowerCase().replace(/[^a-z]+/g, " ").trim();
  const [usual, isolation, readOnly] = USUAL_MODE.exec(mode) ?? [];
  if (usual !== undefined && root.config.options.max !== 1) {
    const { value } = await instance.withSession((session) =>
      session.transaction((tx) => runScope(root, tx, undefined, work), {
        timeoutMs: timeoutOf(session),
        readOnly: readOnly !== undefined,
        ...isolation && { isolation: isolation as Isolation },
      })
    );
    return value;
  }
  return await instance.withConnection(async (connection, note) => {
    await connection["~begin"](`begin ${mode}`.trim());
    const { value } = await runScope(root, connection, note, work).catch(
      undoing(connection, "rollback"),
    );
    // PostgreSQL answers ROLLBACK, and no error, to the COMMIT of a transaction in which a statement failed.
    if ((await connection.query("commit")).command !== "ROLLBACK") return value;
    throw new UsageError(
      "The transaction was rolled back, not committed: a statement that was not awaited has failed",
    );
  });
}

/** If the rollback fails, the connection is lost, and the transaction with it. */
function undoing(
  connection: ReservedConnection,
  rollback: string,
): (error: unknown) => Promise<never> {
  return async (error) => {
    await connection.query(rollback).catch(() => {});
    throw error;
  };
}

/**
 * Runs the function of a transaction or a savepoint. It fails if one of its statements has, even if it caught the error.
 * The result is in an object, because holdfast would await the promises in a list.
 */
async function runScope(
  root: Place,
  on: Transaction | ReservedConnection,
  note: Note,
  work: Work,
): Promise<{ value: unknown }> {
  const errors: unknown[] = [];
  const savepoint = async (first: unknown, ...rest: unknown[]): Promise<unknown> => {
    const isTemplate = Array.isArray(first);
    const inner = isTemplate
      ? (sql: ISql): unknown => Reflect.apply(sql, undefined, [first, ...rest])
      : (rest[0] ?? first) as Work;
    if ("savepoint" in on) {
      return (await on.savepoint((tx) => runScope(root, tx, note, inner)).catch(rethrow)).value;
    }
    await on.query("savepoint holdfast").catch(rethrow);
    const { value } = await runScope(root, on, note, inner).catch(
      undoing(on, "rollback to holdfast; release holdfast"),
    );
    await on.query("release holdfast").catch(rethrow);
    return value;
  };
  const prepare = leftOut("prepare()", "Send begin and prepare transaction on sql.reserve()");
  const place = { ...pinned(root, on, note), onError: (error: unknown) => void errors.push(error) };
  try {
    const returned = work(Object.assign(tagOf(place), { savepoint, prepare }));
    const value = await (Array.isArray(returned) ? Promise.all(returned) : returned);
    if (errors.length > 0) throw errors[0];
    return { value };
  } catch (error) {
    // 25P02 only says that an earlier statement has failed.
    throw error instanceof PostgresError && error.code === "25P02" ? errors[0] ?? error : error;
  }
}
