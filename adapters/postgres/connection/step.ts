/**
 * One statement of a pipeline, and what the server has answered to it.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { LimitedRead } from "../../../src/model/limited-read.ts";
import type { Answer, Row, RowMode, ServerWarning } from "../../../src/model/result.ts";
import type { RunOptions } from "../../../src/ports.ts";
import { answerOf, type Reply } from "../protocol/answer.ts";
import { malformed } from "../protocol/backend.ts";
import type { BindValue } from "../protocol/frontend.ts";
import type { ResultFormats, RowDecoder, RowSource } from "../types/row-decoder.ts";
import { MIN_BINARY_FLOATS } from "../types/rows/float-digits.ts";
import type { SessionStatus } from "./session-status.ts";
import type { OutputChange } from "./sql/text-facts.ts";
import type { Plan } from "./statements/plan.ts";

/** What came for one command. */
export interface Result extends Reply {
  rows: Row[];
  warning: ServerWarning | undefined;
  /** Set while `rows` holds DataRow messages: the server has to be asked about their types first. */
  deferred: RowDecoder | undefined;
}

/** A statement that holdfast asks on its own account, in a simple query. */
export const OWN_QUERY: RunOptions = { prepare: false, raw: true };
/** A command of the driver's own, whose rows nobody reads. Unnamed: a function could deallocate a prepared one, or replace it. */
export const COMMAND: RunOptions = {
  prepare: true,
  raw: true,
  protocol: "unnamed",
  safety: "read",
};

/**
 * The server refuses to run such a prepared statement once its columns would be others ("cached plan must not change result
 * type"). Those of FETCH and EXECUTE may change. Comments may stand in front, unless they are nested.
 */
const FIXED_RESULT =
  /^(?:[\s(]|--[^\n\r]*[\n\r]|\/\*(?:[^*/]|\*(?!\/)|\/(?!\*))*\*\/)*(?:select|with|insert|update|delete|merge|values|table)\b/i;

/** How much a result may hold, and what it holds. */
export interface Limit {
  readonly read: LimitedRead;
  size: number;
  /** The limit that the rows exceed, and how many bytes of them were dropped since. */
  exceeded: "rows" | "bytes" | undefined;
  droppedBytes: number;
}

/** A class: with many object literals in flight, V8 would allocate them in the old generation (pretenuring). */
export class Step implements RowSource {
  readonly text: string;
  readonly params: readonly unknown[];
  readonly options: RunOptions;
  readonly rowMode: RowMode | undefined;
  readonly limit: Limit | undefined;
  /** It goes in a Query message, and may hold several commands. */
  readonly isSimple: boolean;
  /** How it was last planned, and its encoded values from then until they are written. */
  plan: Plan | undefined = undefined;
  values: readonly BindValue[] | undefined = undefined;
  /** Its statement, or the step itself if nothing is remembered of it. */
  source: RowSource;
  decoder: RowDecoder | undefined = undefined;
  outputChange: OutputChange = undefined;
  /** From the ParameterDescription. */
  types: readonly number[] | undefined = undefined;
  isBound = false;
  /** How many of the driver's own commands before its Bind are still to be answered. */
  commandsAhead = 0;
  /** The last of them is `SHOW_FLOAT_DIGITS`. */
  asksFloatDigits = false;
  /** Of its last command, and of those before that. */
  result: Result | undefined = undefined;
  earlier: Result[] | undefined = undefined;
  /** Made with the first row: most results have one, and a push onto an empty array reserves room for 17. */
  #rows: Row[] | undefined = undefined;
  #isDeferred = false;
  /** The statement that its Bind names, and the formats that it asks for. */
  #name = "";
  formats: ResultFormats | undefined = undefined;

  constructor(text: string, params: readonly unknown[], options: RunOptions, read?: LimitedRead) {
    this.text = text;
    this.params = params;
    this.options = options;
    this.rowMode = options.rowMode;
    this.limit = read && { read, size: 0, exceeded: undefined, droppedBytes: 0 };
    this.source = this;
    const { protocol, prepare } = options;
    this.isSimple = protocol === "simple" || (!protocol && !prepare && params.length === 0);
  }

  get hasAnswered(): boolean {
    return this.#rows !== undefined || this.result !== undefined;
  }

  get hasDeferred(): boolean {
    return this.result?.deferred !== undefined || this.earlier?.some((r) => r.deferred) === true;
  }

  get results(): readonly Result[] {
    return this.result === undefined ? [] : [...this.earlier ?? [], this.result];
  }

  /** That of its last command, with the warning of any. */
  get answer(): Answer {
    const { result = { rows: [], fields: [], tag: "", warning: undefined }, earlier } = this;
    if (earlier === undefined) return answerOf(result);
    return answerOf({ ...result, warning: this.results.findLast((one) => one.warning)?.warning });
  }

  /** When it is written, or written again. */
  begin(source: RowSource = this): void {
    this.source = source;
    this.values = undefined;
    this.commandsAhead = 0;
    this.asksFloatDigits = false;
    this.#name = "";
    this.formats = undefined;
    if (this.types === undefined && !this.isBound && !this.isSimple) return;
    this.types =
      this.result =
      this.earlier =
      this.#rows =
        undefined;
    this.isBound = this.#isDeferred = false;
    if (this.limit) Object.assign(this.limit, { size: 0, exceeded: undefined, droppedBytes: 0 });
  }

  /**
   * After `begin`: the result formats for its Bind of the statement `name`; `undefined` for texts. They are chosen before the
   * server answers, so only where the columns are certain.
   */
  chooseFormats(name: string, status: SessionStatus): readonly number[] | undefined {
    const { fixedFor, decoder, hasManyFloats } = this.source;
    this.#name = name;
    if (fixedFor !== name || !status.allowsBinary || this.outputChange !== undefined) {
      return undefined;
    }
    const { raw, mayDecode, safety } = this.options;
    // On a primary, a call of the application's own function counts as a write.
    this.asksFloatDigits = hasManyFloats === true && raw !== true && status.extraFloatDigits > 0 &&
      safety !== "write" && !/set_config|pg_settings/i.test(this.text);
    const formats = this.asksFloatDigits ? decoder?.formatsWithFloats : decoder?.formats;
    this.formats = raw === true
      ? formats && mayDecode && decoder?.rawFormats(mayDecode, formats)
      : formats;
    return this.formats?.codes;
  }

  /** Takes a RowDescription or NoData. */
  describe(decoder: RowDecoder): void {
    const { source } = this;
    source.decoder = decoder;
    if (this.plan?.mode === "prepare" && this.#name !== "" && FIXED_RESULT.test(this.text)) {
      source.fixedFor = this.#name;
    } else if (source.fixedFor !== undefined) source.fixedFor = undefined;
  }

  /** Takes a DataRow. Throws what decoding throws. */
  addRow(bytes: Buffer, at: number, end: number): void {
    const { limit, source: { decoder } } = this;
    if (decoder === undefined) throw malformed();
    if (limit?.exceeded !== undefined) return void (limit.droppedBytes += end - at);
    const { raw: isRaw, mayDecode } = this.options;
    if (this.#rows === undefined) this.#isDeferred = !isRaw && decoder.unknownTypes.length > 0;
    // A caller that asks for raw rows knows that they are arrays.
    const row = isRaw
      ? decoder.texts(
        bytes,
        at,
        end,
        this.formats ?? (mayDecode && decoder.rawFormats(mayDecode)),
      ) as unknown as Row
      : this.#isDeferred
      ? { message: Buffer.from(bytes.subarray(at, end)) }
      : decoder.decode(bytes, at, end, this);
    if (this.#rows === undefined) this.#rows = [row];
    else this.#rows.push(row);
    if (limit === undefined) return;
    limit.size += limit.read.sizeOf(this.#isDeferred ? decoder.decode(bytes, at, end, {}) : row);
    if (this.#rows.length > limit.read.maxRows) limit.exceeded = "rows";
    else if (limit.size > limit.read.maxBytes) limit.exceeded = "bytes";
  }

  /** For a step that decodes its rows late: no more will come, and the style of dates may change next. */
  decodeRest(): void {}

  /** Removes the row that was just added. */
  protected takeRow(): Row {
    return this.#rows?.pop() as Row;
  }

  /** Takes the end of one of `commandsAhead`. */
  skipCommand(): void {
    this.commandsAhead--;
    this.isBound = false;
  }

  /** Takes the end of a command. */
  complete(tag: string, warning: ServerWarning | undefined): void {
    const { decoder } = this.source;
    const deferred = this.#isDeferred ? decoder : undefined;
    if (this.result !== undefined) (this.earlier ??= []).push(this.result);
    this.result = { rows: this.#rows ?? [], fields: decoder?.fields ?? [], tag, warning, deferred };
    if (decoder !== undefined && decoder.floats > 0 && this.source !== this) {
      this.source.hasManyFloats = decoder.floats * this.result.rows.length >= MIN_BINARY_FLOATS;
    }
    this.#rows = undefined;
    this.#isDeferred = false;
    this.decoder = undefined;
  }
}

/** Decodes the rows that were deferred, by what is known of their types now. Throws what decoding throws. */
export function decodeDeferred(result: Result, rowMode: RowMode | undefined): void {
  const { deferred: decoder, rows } = result;
  if (decoder === undefined) return;
  decoder.resolveTypes();
  const messages = rows.map(({ message }) => message as Buffer);
  result.rows = messages.map((message) => decoder.decode(message, 0, message.length, { rowMode }));
  result.deferred = undefined;
}
