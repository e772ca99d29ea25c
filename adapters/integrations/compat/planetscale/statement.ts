/**
 * One request of the driver as a call of holdfast.
 *
 * @module
 */

import type { QueryOptions, ReservedConnection, Result, Session } from "../../../../mod.ts";
import { withoutByteOrderMark } from "../../../../src/statement/lexer.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import {
  type TransactionCommand,
  transactionCommand,
} from "../../../../src/statement/transaction-control.ts";
import {
  type Exchange,
  type ReadResponse,
  withText,
} from "../../../connectors/planetscale/exchange.ts";
import { timeoutOf } from "../statements.ts";

/** A statement that the driver is about to send. */
export interface DriverStatement {
  /** With its values. `undefined` asks for a new session. */
  readonly query: string | undefined;
  /** The text without its values, if the driver's own `format` has written them. holdfast classifies and logs this. */
  readonly template?: string | undefined;
  /** To be kept out of holdfast's errors. */
  readonly values?: unknown;
}

export class Statement {
  readonly db: Session;
  readonly plan: Plan;
  readonly command: TransactionCommand | undefined;
  readonly exchange: Exchange;
  readonly #params: readonly unknown[];

  constructor(
    db: Session,
    { query, template, values }: DriverStatement,
    start: Pick<Exchange, "session" | "characteristics">,
  ) {
    this.db = db;
    this.plan = db["~planOf"](template ?? query ?? "select 1");
    this.command = transactionCommand(this.plan.text, "mysql");
    const { classification: { intent, callsUnknown }, placeholders } = this.plan;
    this.exchange = {
      encode: () => undefined,
      query: query === undefined ? undefined : textToSend(query, this.plan),
      session: start.session,
      characteristics: this.command === "begin" ? start.characteristics : undefined,
      mayBeCached: query !== undefined && intent === "read" && callsUnknown !== true,
    };
    // None is sent. A wrong number of them is for the server to refuse, as with the driver.
    const list: readonly unknown[] = Array.isArray(values) ? values : [];
    const params = new Array<unknown>(placeholders.expected ?? 0);
    for (let at = 0; at < params.length; at++) {
      params[at] = typeof list[at] === "object" ? null : list[at] ?? null;
    }
    this.#params = params;
  }

  /** Whether it may begin a transaction, or is one that holdfast refuses outside a session of its own. */
  get needsReservation(): boolean {
    const { control, refusal } = this.plan;
    return control !== undefined || refusal !== undefined || this.mayChangeSettings;
  }

  get mayChangeSettings(): boolean {
    const { classification, session = [] } = this.plan;
    return classification.intent === "unknown" || classification.queryType === "procedure" ||
      session.some(({ leaves }) => leaves !== undefined);
  }

  /** Runs it as a call of its own, with all retries. */
  runAlone(): Promise<Result> {
    const { db, plan: { text } } = this, timeoutMs = timeoutOf(db);
    if (this.exchange.session === undefined) {
      return db.query(text, this.#params, this.#options({ timeoutMs }));
    }
    // A session belongs to one server and takes one request at a time. An exactly-once write would run in another one.
    const options = this.#options({ timeoutMs, hedge: false, exactlyOnce: false });
    const method = db["~parts"].client.endpoints.size > 1 ? "execute" : "query";
    return db[method](text, this.#params, options);
  }

  runOn(reserved: ReservedConnection): Promise<Result> {
    return reserved.query(this.plan.text, this.#params, this.#options({}));
  }

  /** For the driver. The connector answers some statements of a failed transaction itself. */
  get response(): ReadResponse {
    return this.exchange.success ?? withText(new Response(), "{}");
  }

  #options(options: QueryOptions): QueryOptions {
    return Object.defineProperty(options, "values", { value: this.exchange });
  }
}

/** A part of a migration may begin with its file's byte order mark, or have no statement. */
function textToSend(query: string, { classification, placeholders }: Plan): string {
  return classification.statements === 0 ? placeholders.text : withoutByteOrderMark(query);
}
