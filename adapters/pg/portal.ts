/**
 * A result that is read piece by piece, as `pg-cursor` and `pg-query-stream` do it: a cursor of the database where the
 * statement can have one, and else the whole result, handed out in pieces.
 *
 * @module
 */

import type { RawRow } from "../../src/model/result.ts";
import type { ClientSession } from "./client-session.ts";
import type { Bound } from "./statement-options.ts";
import type { Answered } from "./messages.ts";

/** One piece. */
export interface Piece extends Answered {
  /** There is no more. */
  readonly isLast: boolean;
}

/** `DECLARE` takes no `EXPLAIN`, and no statement that writes; a text that only names such a word is read as a whole, too. */
const WRITES = /\b(?:insert|update|delete|merge|into|explain)\b/i;

let count = 0;

/** One statement's. */
export class Portal {
  readonly #session: ClientSession;
  readonly #bound: Bound;
  readonly #name = `holdfast_${++count}`;
  #state: "new" | "cursor" | "whole" = "new";
  /** Its transaction is the portal's own, and ends with it. */
  #isInOwnTransaction = false;
  #whole: Answered = { rows: [], fields: [], rowsAffected: 0 };
  #at = 0;

  constructor(session: ClientSession, bound: Bound) {
    this.#session = session;
    this.#bound = bound;
  }

  /** The next rows; 0: all that are left; `undefined`: only the columns. */
  async next(rows: number | undefined): Promise<Piece> {
    if (this.#state === "new") await this.#open();
    if (this.#state === "whole") return this.#cut(rows);
    const what = rows === undefined ? "forward 0" : rows === 0 ? "all" : `forward ${rows}`;
    const piece = await this.#run(`fetch ${what} from ${this.#name}`);
    return {
      ...piece,
      command: "SELECT",
      isLast: rows !== undefined && (rows === 0 || piece.rows.length < rows),
    };
  }

  /** Ends it. Rejects if its transaction cannot be committed. */
  async close(hasFailed: boolean): Promise<void> {
    if (this.#isInOwnTransaction) await this.#run(hasFailed ? "rollback" : "commit");
    else if (this.#state === "cursor" && !hasFailed) await this.#run(`close ${this.#name}`);
  }

  async #open(): Promise<void> {
    const { text, values } = this.#bound;
    if (!this.#session.isQuery(text) || WRITES.test(text)) {
      this.#whole = await this.#run(text, values);
      this.#state = "whole";
      return;
    }
    if (this.#session.transactionState === "idle") {
      await this.#run("begin");
      this.#isInOwnTransaction = true;
    }
    const before = `declare ${this.#name} no scroll cursor for `;
    try {
      await this.#run(before + text, values);
    } catch (error) {
      const told = error as Error & { position?: string };
      // It is one in the caller's own text.
      if (told.position !== undefined) {
        told.position = String(Number(told.position) - before.length);
      }
      throw told;
    }
    this.#state = "cursor";
  }

  #cut(rows: number | undefined): Piece {
    const from = this.#at;
    const all = this.#whole.rows;
    this.#at = rows === undefined ? from : rows === 0 ? all.length : from + rows;
    const isLast = rows !== undefined && (rows === 0 || this.#at > all.length);
    return { ...this.#whole, rows: all.slice(from, this.#at), isLast };
  }

  async #run(text: string, values: readonly unknown[] = []): Promise<Answered> {
    const result = await this.#session.run({ text, values, protocol: "unnamed" });
    return "rows" in result ? result : result.at(-1) ?? NOTHING;
  }
}

const NOTHING: Answered = { rows: [] as RawRow[], fields: [], rowsAffected: 0, command: "" };
