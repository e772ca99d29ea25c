/**
 * Sends a statement by the public calls of a session, a transaction or a reserved connection: as a query, a script, a
 * stream or a COPY.
 *
 * @module
 */

import type { Result as HoldfastResult, RowMode } from "../../../../../mod.ts";
import type { ValueFormat } from "../../../../../src/model/result.ts";
import { isPureRead } from "../../../../../src/statement/classify.ts";
import { statementTexts } from "../../../../../src/statement/statements.ts";
import { stream } from "../../../../../src/streaming/stream.ts";
import type { StatementWatcher } from "../../../../connectors/postgres/connection/statements/statement-watcher.ts";
import { refuseScript, timeoutOf } from "../../statements.ts";
import { cancelled } from "./cancellation.ts";
import type { Config } from "../options/config.ts";
import { replacesParsers, rowCorrection } from "../values/converters.ts";
import { copyIn, copyOf, copyOut, type CopyRequest } from "./copy-streams.ts";
import type { StatementValues } from "../values/parameters.ts";
import type { Runner } from "../place.ts";
import {
  columnsOf,
  needsLists,
  Result,
  resultOf,
  type RowForm,
  rowsOf,
  sourceOf,
} from "./results.ts";
import type { Column } from "../types.ts";

/** Ends a cursor. */
export const CLOSE: object = {};

/** How a statement was asked to run. */
export interface Mode {
  isSimple: boolean;
  form: RowForm;
  describes?: boolean;
  cursor?: {
    readonly size: number;
    /** Whether `query_timeout` applies to the stream. In postgres.js it does for `forEach`, and not for a cursor. */
    readonly isLimited?: boolean;
    /** Whether a loop decides when it goes on. */
    readonly isPulled?: boolean;
    readonly visit: (rows: Result) => unknown;
  };
}

export interface Request extends Readonly<Mode>, CopyRequest {
  readonly watcher: StatementWatcher;
  /** With `query_timeout`: ends a call that still waits for a server when its caller has long been answered. */
  readonly giveUpMs: number | undefined;
  readonly parameters: StatementValues;
  readonly config: Config;
}

/** What runs in place of a statement that is only described: a read, whatever that statement does. */
export const DESCRIBING = "select /* describe */";

export async function send(on: Runner, request: Request): Promise<unknown> {
  const { plan, parameters: { values }, config, form, cursor, isSimple, watcher } = request;
  if (watcher.onlyDescribes) return await describe(on, request);
  const isScript = plan.classification.statements > 1;
  if (!isSimple || values.length > 0) refuseScript(plan);
  const copy = values.length === 0 ? copyOf(plan) : undefined;
  if (copy) return await (copy.direction === "to stdout" ? copyOut : copyIn)(on, request, copy);
  // A stream that is left early is rolled back. In postgres.js a write has run before its first row, and stays.
  if (cursor && isPureRead(plan.classification) && plan.classification.statements === 1) {
    return await streamTo(on, request, cursor);
  }
  const options = optionsOf(on, request);
  const all = isScript
    ? await runScript(on, request)
    : [await on.query(plan.text, values, options)];
  const source = sourceOf(plan.text, watcher), result = resultOf(all, config, form, source);
  if (!cursor) return result;
  const parts = result instanceof Result ? [result] : result;
  for (const part of parts) {
    for (let at = 0; at < part.length; at += cursor.size) {
      const rows = Result.with(part.slice(at, at + cursor.size), part, source);
      if (await cursor.visit(rows) === CLOSE) break;
    }
  }
  return Result.with([], parts.at(-1) as Result, source); // there is at least one
}

async function describe(on: Runner, request: Request): Promise<object> {
  const { plan, config, watcher } = request;
  // A replica may not have the table yet that a write is for.
  await on.query(
    plan.text,
    [],
    optionsOf(on, request, "reserve" in on ? { readPreference: "primary" } : {}),
  );
  const { text, types, fields } = watcher.description;
  return { name: "", string: text, types: [...types], columns: columnsOf(fields, config, "raw") };
}

/** The options of a call. Its getters are no keys, which a call would refuse as unknown. */
class CallOptions {
  declare timeoutMs?: number;
  declare raw?: boolean;
  declare rowMode?: RowMode;
  readonly #watcher: StatementWatcher;
  readonly #values: ValueFormat | undefined;

  constructor(watcher: StatementWatcher, values: ValueFormat | undefined) {
    this.#watcher = watcher;
    this.#values = values;
  }

  get watcher(): StatementWatcher {
    return this.#watcher;
  }

  get values(): ValueFormat | undefined {
    return this.#values;
  }
}

function optionsOf(on: Runner, request: Request, more?: object): CallOptions {
  const { config, form, watcher } = request;
  const options = Object.assign(new CallOptions(watcher, formatOf(request)), more);
  if ("reserve" in on) options.timeoutMs = request.giveUpMs ?? timeoutOf(on);
  if (form === "raw") options.raw = true;
  else if (needsLists(config, form)) options.rowMode = "array";
  return options;
}

function formatOf({ parameters, config, form }: Request): ValueFormat | undefined {
  const isCorrected = form !== "raw" && replacesParsers(config);
  // Without a format, `raw` would also send strings as they are.
  if (!isCorrected && form !== "raw" && !parameters.needsFormat) return undefined;
  return {
    encode: parameters.encode.bind(parameters),
    keepsJsonTexts: parameters.keepsJsonTexts,
    ...isCorrected && { correct: rowCorrection(config) },
  };
}

/** A transaction returns only the last result of a script. Single statements do the same there. */
function runScript(on: Runner, request: Request): Promise<HoldfastResult[]> {
  const { text } = request.plan, options = optionsOf(on, request);
  if ("script" in on) return on.script(text, options);
  return Promise.all(statementTexts(text, "postgres").map((one) => on.query(one, [], options)));
}

async function streamTo(
  on: Runner,
  request: Request,
  { size, visit }: NonNullable<Mode["cursor"]>,
): Promise<Result> {
  const { plan, parameters, config, form, watcher } = request;
  let columns: Column[] = [], count = 0;
  const host = {
    ...on["~transferHost"],
    onOpen: ({ fields }: HoldfastResult) => columns = columnsOf(fields, config, form),
  };
  const rows: unknown[] = [];
  const rest = () =>
    Result.with(rowsOf(rows.splice(0), columns, config, form), {
      command: "SELECT",
      count,
      columns,
    }, sourceOf(plan.text, watcher));
  for await (
    const row of stream(
      host,
      plan.text,
      parameters.values,
      optionsOf(on, request, { idleTimeoutMs: 0 }),
    )
  ) {
    count++;
    if (rows.push(row) < size) continue;
    if (await visit(rest()) === CLOSE) break;
    if (watcher.isCancelled) throw cancelled();
  }
  if (rows.length > 0) await visit(rest());
  return rest();
}
