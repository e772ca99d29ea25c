/**
 * `neon()`: the tag, its statements, and how they are sent.
 *
 * @module
 */

import {
  type Holdfast,
  type Isolation,
  type RawRow,
  type Result,
  type Session,
  type SqlFragment,
  UsageError,
} from "../../../../mod.ts";
import { lazyStatement } from "../../../../src/lazy-sql.ts";
import type { BoundText } from "../../../../src/model/transaction.ts";
import { readSql } from "../../../../src/options/statement.ts";
import { classify } from "../../../../src/statement/classify.ts";
import { render } from "../../../../src/statement/tag/fragment.ts";
import { prismaRefusal } from "../../../shared/query-builders/prisma-guard.ts";
import { isClient, sessionOf } from "../../../shared/query-builders/session.ts";
import { clientIn, refuseScript, refuseSessionUse, timeoutOf } from "../statements.ts";
import { clientOf, URL_PARTS } from "./clients.ts";
import { refuseOtherLogin, refuseTypes } from "./dropped-options.ts";
import { toNeonError } from "./errors.ts";
import { withMigrationLockOfRequest } from "../../../shared/query-builders/migration-lock.ts";
import { setsCaching } from "./next-cache.ts";
import { findPackage, notingQuery } from "./parsers.ts";
import { nestedText, type QueryData, SqlTemplate, textOf, UnsafeRawSql } from "./template.ts";
import {
  type ListOptions,
  loneControlResult,
  MigrationWatch,
  sendWithControl,
} from "./transaction-control.ts";
import type { HTTPTransactionOptions, NeonQueryFunction } from "./types.ts";
import { parameterText, resultOf } from "./values.ts";

type Options = HTTPTransactionOptions<boolean, boolean>;

/** What `neon()` was given. */
interface Source {
  readonly db: Holdfast | Session | undefined;
  readonly options: Options;
  readonly migration: MigrationWatch;
}

/**
 * Returns the tag of Neon's driver. In place of the connection string it takes a holdfast client or session, which
 * brings its replicas, store and sessions.
 */
export function neon<Arrays extends boolean = false, Full extends boolean = false>(
  target: string | Holdfast | Session | HTTPTransactionOptions<Arrays, Full>,
  options?: HTTPTransactionOptions<Arrays, Full>,
): NeonQueryFunction<Arrays, Full> {
  const db = clientIn(target);
  const given = typeof target === "string"
    ? { connectionString: target, ...options }
    : db
    ? options
    : target;
  const source: Source = { db, options: { ...given as Options }, migration: new MigrationWatch() };
  refuseTypes(source.options);
  const { connectionString, host, hostname } = source.options;
  if (!(db || connectionString || host || hostname)) {
    // The driver fails with the first statement too, so a module can be loaded for a build without its environment.
    source.options.connectionString = () => {
      throw new UsageError(
        "No database connection string was provided to neon(). Is its variable set?",
      );
    };
  }
  function sql(strings: TemplateStringsArray, ...values: unknown[]): Statement {
    if (!Array.isArray(strings?.raw)) {
      throw new UsageError(
        'This function can be called only as a tagged-template function: write sql`… ${value}`, or sql.query("… $1", [value])',
      );
    }
    const nested = values.map((value) =>
      value instanceof Statement ? nestedText(value.queryData) : value
    );
    return new Statement(source, new SqlTemplate(strings, nested));
  }
  const members = {
    query(text: string, params?: unknown[], own?: Options): Statement {
      const refusal = db && prismaRefusal(db, text, own);
      if (refusal) throw refusal;
      return new Statement(source, { query: text, params: params ?? [] }, own);
    },
    unsafe: (text: string) => new UnsafeRawSql(text),
    async transaction(statements: unknown, own: Options = {}): Promise<unknown[]> {
      const list: unknown = typeof statements === "function"
        ? Reflect.apply(statements, undefined, [sql])
        : statements;
      if (!Array.isArray(list) || !list.every((one) => one instanceof Statement)) {
        throw new UsageError(
          "transaction() expects an array of queries, or a function returning an array of queries",
        );
      }
      refuseTypes(own);
      return await request(source, list, own);
    },
  };
  return notingQuery(Object.assign(sql, members)) as never; // the options decide the type of the results
}

class Statement {
  readonly queryData: QueryData;
  readonly opts: Options | undefined;
  readonly #source: Source;
  /** The current session of the application's client when it was made. */
  readonly #madeIn: Session | undefined;

  constructor(source: Source, queryData: QueryData, opts?: Options) {
    this.queryData = queryData;
    this.opts = opts;
    this.#source = source;
    this.#madeIn = source.db && isClient(source.db) ? source.db["~scoped"]().get() : undefined;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- awaiting it is what runs it
  then(...reactions: Parameters<Promise<unknown>["then"]>): Promise<unknown> {
    return this.#run().then(...reactions);
  }

  catch(onError?: (error: unknown) => unknown): Promise<unknown> {
    return this.#run().catch(onError);
  }

  finally(onSettled?: () => void): Promise<unknown> {
    return this.#run().finally(onSettled);
  }

  async execute(data: QueryData | QueryData[], opts?: Options | Options[]): Promise<unknown> {
    const statementOf = (one: QueryData, at = 0) =>
      new Statement(this.#source, one, [opts].flat()[at]);
    return await (Array.isArray(data)
      ? request(this.#source, data.map(statementOf))
      : statementOf(data));
  }

  /** As a part of a transaction. On the application's client it is refused if it would lose its tenant there. */
  get fragment(): SqlFragment {
    return this.#source.db ? this.#lazy(this.#source.db) : textOf(this.queryData);
  }

  /** Its own options, with those of its tag if it is sent through another one. */
  optionsBeside(source: Source): Options {
    return source === this.#source ? this.opts ?? {} : merged(this.#source.options, this.opts);
  }

  async #run(): Promise<unknown> {
    const { db } = this.#source;
    return db ? await this.#lazy(db) : await requestAlone(this.#source, this);
  }

  /** The rules of `lazySql` decide for which tenant it runs. A new one for each run, because that keeps its result. */
  #lazy(db: Holdfast | Session): Promise<unknown> & SqlFragment {
    const make = () =>
      lazyStatement(textOf(this.queryData), db, async (handle) => {
        const source = { ...this.#source, db: handle as Holdfast | Session };
        return await requestAlone(source, this);
      });
    return isClient(db) ? db["~scoped"]().runAs(this.#madeIn, make) : make();
  }
}

/** PostgreSQL treats the first as the second. */
const LEVELS: Readonly<Record<string, Isolation>> = {
  ReadUncommitted: "read committed",
  ReadCommitted: "read committed",
  RepeatableRead: "repeatable read",
  Serializable: "serializable",
};

const TOGETHER =
  "Send the statements together: sql.transaction([…]). In a migration's file remove it: Neon drops its effect";
const TO_LISTEN = 'Listen on a Client of "holdfast/compat/neon-serverless"';

const OF_LOGIN = ["connectionString", "authToken", ...Object.keys(URL_PARTS)];
const OF_REQUEST = [...OF_LOGIN, "buffer"];

function requestAlone(source: Source, statement: Statement): Promise<unknown> {
  return source.migration.run(
    statement.queryData,
    async (isOfMigration) => (await request(source, statement, undefined, isOfMigration))[0],
  );
}

/** Sends one statement, or a list as a transaction. */
async function request(
  source: Source,
  sent: Statement | readonly Statement[],
  ofTransaction?: Options,
  isOfMigration = false,
): Promise<unknown[]> {
  const isAlone = sent instanceof Statement, statements = [sent].flat();
  const options = merged(source.options, isAlone ? sent.opts : ofTransaction);
  try {
    if (source.db) refuseRequestOptions(options);
    for (const one of isAlone ? [] : statements) {
      refuseOtherLogin(OF_LOGIN, one.optionsBeside(source), options);
    }
    const [db, address] = source.db
      ? [source.db]
      : await clientOf(options, isCacheable(statements, options));
    const session = source.db ? sessionOf(db) : (db as Holdfast)["~current"]();
    const texts = statements.map((one) => {
      const whole = isAlone ? textOf(one.queryData) : one.fragment;
      const { text: given, params } = readSql(session["~statementOwner"], whole, undefined);
      const text = withMigrationLockOfRequest(given.toWellFormed());
      refuseScript(session["~planOf"](text));
      return {
        text,
        params: ("params" in one.queryData ? one.queryData.params : params).map(parameterText),
      };
    });
    const signal = options.fetchOptions?.["signal"] as AbortSignal | undefined;
    const how = { timeoutMs: timeoutOf(session), ...signal && { signal } };
    const [first] = texts;
    const importing = findPackage(options.fullResults === true && options.types === undefined);
    const results = isAlone && first
      ? [await sendAlone(session, first, how, isOfMigration)]
      : await sendList(session, texts, { ...how, ...modeOf(options) }, source.db === undefined);
    if (address && results[0]?.attempts !== 0) address.hasAnswered = true;
    if (importing) await importing;
    return results.map((result, at) => {
      const own = statements[at]?.opts;
      return resultOf(result, {
        ...merged(options, own),
        types: own?.types,
      });
    });
  } catch (error) {
    throw toNeonError(error);
  }
}

async function sendAlone(
  session: Session,
  { text, params }: BoundText,
  limits: Pick<ListOptions, "timeoutMs" | "signal">,
  isOfMigration: boolean,
): Promise<Result<RawRow>> {
  const plan = session["~planOf"](text), result = loneControlResult(plan, isOfMigration);
  if (result) return result;
  refuseSessionUse(plan, plan.left?.state === "listen" ? TO_LISTEN : TOGETHER);
  return await session.query<RawRow>(text, params, { ...limits, raw: true });
}

async function sendList(
  session: Session,
  texts: readonly BoundText[],
  options: ListOptions,
  isOwnClient: boolean,
): Promise<readonly Result<RawRow>[]> {
  if (texts.some(({ text }) => session["~planOf"](text).classification.intent === "transaction")) {
    return await sendWithControl(session, texts, options, isOwnClient);
  }
  // With `raw` the rows are `RawRow`s, which the return type of `batch` does not express.
  return await session.batch(texts, { ...options as object, raw: true }) as never;
}

/** A function that holdfast does not know may write. */
function isCacheable(statements: readonly Statement[], { fetchOptions = {} }: Options): boolean {
  return setsCaching(fetchOptions) && statements.every(({ queryData }) => {
    const { intent, callsUnknown } = classify(render(textOf(queryData), "postgres").text);
    return intent === "read" && !callsUnknown;
  });
}

/** A connection string also replaces the parts of an address that were given before it. */
function merged(outer: Options, inner: Options = {}): Options {
  const all: Options = { ...outer };
  if (inner.connectionString !== undefined) {
    for (const name of Object.keys(URL_PARTS)) Reflect.deleteProperty(all, name);
  }
  for (const [name, value] of Object.entries(inner)) {
    if (value !== undefined) Reflect.set(all, name, value);
  }
  return { ...all, fetchOptions: { ...outer.fetchOptions, ...inner.fetchOptions } };
}

function refuseRequestOptions(options: Options): void {
  const { signal: _, ...init } = options.fetchOptions ?? {};
  const name = Object.keys(init).length > 0
    ? "fetchOptions"
    : OF_REQUEST.find((one) => Reflect.get(options, one) !== undefined);
  if (name === undefined) return;
  throw new UsageError(
    `neon(db) cannot apply ${name}. Give the address, authToken, fetch and buffer to connect() of "holdfast/neon"`,
  );
}

function modeOf(
  { isolationLevel, readOnly = false, deferrable }: Options,
): Omit<ListOptions, "timeoutMs"> {
  // The client refuses an unknown level.
  const isolation = isolationLevel && (LEVELS[isolationLevel] ?? isolationLevel as Isolation);
  return {
    readOnly,
    isolation,
    deferrable: deferrable === true && readOnly && isolation === "serializable",
  };
}
