/**
 * A step: one statement in a pipeline, and the server's response to it.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import {
  type RowFilter,
  TOO_MANY_BYTES,
  TOO_MANY_ROWS,
} from "../../../../src/model/result-limit.ts";
import type {
  Answer,
  Row,
  RowMode,
  ServerWarning,
  ValueFormat,
} from "../../../../src/model/result.ts";
import type { BoundText } from "../../../../src/model/transaction.ts";
import type { RunOptions } from "../../../../src/ports/connector.ts";
import { answerOf, type Reply } from "../../../shared/postgres/protocol/answer.ts";
import { int32At, malformed } from "../../../shared/postgres/protocol/backend.ts";
import type { BindValue } from "../../../shared/postgres/protocol/frontend.ts";
import type {
  ResultFormats,
  RowDecoder,
  RowSource,
} from "../../../shared/postgres/types/row-decoder.ts";
import { MIN_BINARY_FLOATS } from "../../../shared/postgres/types/rows/float-digits.ts";
import type { TimeZone } from "../../../shared/postgres/types/time-zone.ts";
import type { TypeMap } from "../../../shared/postgres/types/type-map.ts";
import type { SessionStatus } from "./session-status.ts";
import type { OutputChange } from "../../../shared/postgres/sql/text-facts.ts";
import type { Plan } from "./statements/plan.ts";

/** The result of one command. */
export interface CommandResult extends Reply {
  rows: Row[];
  warning: ServerWarning | undefined;
  /** Set while `rows` holds undecoded DataRow messages, whose types must be looked up first. */
  deferred: RowDecoder | undefined;
}

/** The options of an internal query that uses the simple protocol. */
export const INTERNAL_QUERY: RunOptions = { prepare: false, raw: true };
/**
 * The options of an internal command such as BEGIN. It is sent as the unnamed statement, because an SQL function could
 * drop or replace a named prepared statement.
 */
export const COMMAND: RunOptions = {
  prepare: true,
  raw: true,
  protocol: "unnamed",
  safety: "read",
  hasNoDates: true,
};

const NONE: readonly number[] = [];

/**
 * One statement and its response. This is a class for speed: if many objects from one object literal stay alive, V8
 * allocates later ones in the old generation (pretenuring), where collecting them costs more.
 */
export class Step implements RowSource {
  text: string;
  params: readonly unknown[];
  /** The text and the parameters before their dates have changed them, for a new plan in another zone. */
  given: BoundText | undefined;
  readonly options: RunOptions;
  readonly rowMode: RowMode | undefined;
  readonly format: ValueFormat | undefined;
  /** Whether strings among the parameters are sent unchanged, whatever their type. */
  readonly hasRawStrings: boolean;
  /** Whether its rows go to a sink while they arrive. The types of its columns then have to be known in advance. */
  readonly isStreamed: boolean;
  /** Whether the step is sent as a Query message, which may hold several commands. */
  isSimple: boolean;
  /** Whether it is the only step of a run in an open transaction. */
  isAlone = false;
  /** How the step is sent (`plan`), and its encoded parameters (`values`), which are dropped once written. */
  plan: Plan | undefined;
  values: readonly BindValue[] | undefined;
  /** The holder of the row decoder: the cached statement, or the step itself if there is none. */
  source: RowSource;
  decoder: RowDecoder | undefined;
  outputChange: OutputChange;
  /** The zone for which its parameters were encoded, if that was before the login has reported one. */
  assumedZone: TimeZone | undefined;
  /** The zone that its text or its session's settings set, unless the server has reported it already. */
  ownZone: TimeZone | undefined;
  /** The zone of its deferred rows. */
  rowZone: TimeZone | undefined;
  /** The parameter types from the ParameterDescription, if the plan has a statement to keep them for. */
  types: readonly number[] | undefined;
  isBound = false;
  /** Whether a result's rows were left undecoded (`CommandResult.deferred`). */
  hasDeferred = false;
  /** Whether a CloseComplete has arrived before the step's BindComplete. */
  followsClose = false;
  /** The number of internal commands before the step's Bind whose responses are pending. */
  commandsAhead = 0;
  /** Whether an Execute for its first row is pending, which another one follows. */
  isAtFirstRow = false;
  /** Whether the last internal command before the Bind queries `extra_float_digits`, for decoding binary floats. */
  asksFloatDigits = false;
  /** The result of the last command. `earlier` holds the other results of a multi-command query. */
  result: CommandResult | undefined;
  earlier: CommandResult[] | undefined;
  /** Created with the first row: most results have one row, and a push onto an empty array reserves room for 17. */
  #rows: Row[] | undefined;
  #previousRows: Row[] | undefined;
  #isDeferred = false;
  #filter: RowFilter | undefined;
  /** The statement name and the result formats of the step's Bind. */
  #name = "";
  formats: ResultFormats | undefined;

  constructor(text: string, params: readonly unknown[], options: RunOptions) {
    this.text = text;
    this.options = options;
    this.format = options.limit?.values ?? options.values;
    this.hasRawStrings = options.raw === true && !this.format;
    this.params = this.format?.prepare?.(text, params) ?? params;
    this.rowMode = options.rowMode;
    this.isStreamed = options.transfer?.kind === "rows";
    this.source = this;
    const { protocol, prepare } = options;
    this.isSimple = protocol === "simple" || (!protocol && !prepare && params.length === 0);
  }

  /** Whether the user-defined types of its columns have to be looked up. With a format, raw rows may be decoded later. */
  get needsColumnTypes(): boolean {
    const { raw, values, transfer } = this.options;
    return raw !== true || values !== undefined && transfer === undefined;
  }

  /** For a step that `isStreamed`, the user-defined types of its columns that are not looked up yet. */
  get unknownColumnTypes(): readonly number[] {
    return this.isStreamed && this.needsColumnTypes && this.source.decoder?.unknownTypes || NONE;
  }

  get hasAnswered(): boolean {
    return this.#rows !== undefined || this.result !== undefined;
  }

  /** Whether the response is all there. A Describe and a Close have no result. */
  get isComplete(): boolean {
    if (this.result) return true;
    return this.plan?.mode === "describe" || this.plan?.mode === "explained"
      ? this.types !== undefined
      : this.options.transfer?.kind === "close" && this.followsClose;
  }

  get results(): readonly CommandResult[] {
    return this.result ? [...this.earlier ?? [], this.result] : [];
  }

  get answers(): readonly Answer[] {
    return this.results.map(answerOf);
  }

  /** The result of the last command, with the last warning of any command. */
  get answer(): Answer {
    const { result = { rows: [], fields: [], tag: "", warning: undefined }, earlier } = this;
    if (!earlier) return answerOf(result);
    return answerOf({ ...result, warning: this.results.findLast((one) => one.warning)?.warning });
  }

  /** Resets the step each time it is written. */
  begin(source: RowSource = this): void {
    this.source = source;
    this.values = undefined;
    this.commandsAhead = 0;
    this.asksFloatDigits = false;
    this.#name = "";
    this.formats = undefined;
    this.types =
      this.result =
      this.earlier =
      this.#rows =
        undefined;
    this.isBound = this.#isDeferred = false;
  }

  /**
   * Chooses the result formats for the Bind of statement `name`; `undefined` means all text. Binary formats need
   * columns that are certain in advance. Call this after `begin`.
   */
  chooseFormats(name: string, status: SessionStatus): readonly number[] | undefined {
    const { fixedFor, decoder, hasManyFloats } = this.source;
    this.#name = name;
    if (fixedFor !== name || !status.allowsBinary || this.outputChange !== undefined) {
      return undefined;
    }
    const { raw, mayDecode, safety, limit, rowTexts } = this.options;
    // An `UnreadValue` is in the text format, and a `ValueFormat` reads texts.
    if (limit || this.format || rowTexts) return undefined;
    // Binary floats need `extra_float_digits`, which is queried before the statement and must not change during it.
    // Excluding writes also excludes user-defined functions on a primary, where calling one counts as a write.
    this.asksFloatDigits = hasManyFloats === true && raw !== true && status.extraFloatDigits > 0 &&
      safety !== "write" && !/set_config|pg_settings/i.test(this.text);
    const formats = this.asksFloatDigits ? decoder?.formatsWithFloats : decoder?.formats;
    this.formats = raw === true
      ? formats && mayDecode && decoder?.rawFormats(mayDecode, formats)
      : formats;
    return this.formats?.codes;
  }

  /** Handles a RowDescription or NoData. */
  describe(decoder: RowDecoder): void {
    const { source } = this;
    source.decoder = decoder;
    if (this.plan?.mode === "prepare" && this.#name !== "") {
      source.fixedFor = this.#name;
    } else if (source.fixedFor !== undefined) source.fixedFor = undefined;
  }

  /** Handles a DataRow. Throws if decoding fails. */
  addRow(bytes: Buffer, at: number, end: number): void {
    const { decoder } = this.source;
    if (!decoder) throw malformed();
    if (!this.#rows) {
      const { limit } = this.options;
      this.#isDeferred = this.needsColumnTypes && decoder.unknownTypes.length > 0;
      this.#filter = limit?.open(decoder.fields);
      // The limit is for a script's last result, the only one that is returned.
      if (limit && this.#previousRows) this.#previousRows.length = 0;
    }
    const isUnread = this.#isDeferred && !this.#filter;
    let row = isUnread ? undefined : this.#read(decoder, bytes, at, end);
    // A refused result is not decoded again, where its first rows alone might pass.
    if (row === TOO_MANY_ROWS || row === TOO_MANY_BYTES) this.#isDeferred = false;
    if (this.#isDeferred && (isUnread || row !== undefined)) {
      row = { message: Buffer.from(bytes.subarray(at, end)) };
    }
    if (row === undefined && this.#filter) return;
    if (!this.#rows) this.#rows = [row as Row];
    else this.#rows.push(row as Row);
    this.options.receiver?.receive(this, this.#rows, decoder.fields, end - at);
  }

  #read(decoder: RowDecoder, bytes: Buffer, at: number, end: number): Row | undefined {
    if (this.#filter) return this.#readFiltered(decoder, bytes, at, end);
    const { raw, mayDecode, rowTexts } = this.options;
    if (!raw) {
      const row = decoder.decode(bytes, at, end, this);
      rowTexts?.set(row, decoder.rowTexts(bytes, at, end));
      return row;
    }
    const formats = this.formats ?? (mayDecode && decoder.rawFormats(mayDecode));
    // The cast is safe: a caller that requests raw rows expects arrays.
    return decoder.texts(bytes, at, end, formats) as unknown as Row;
  }

  /** A method of its own, so that other rows do not pay for the closure. */
  #readFiltered(decoder: RowDecoder, bytes: Buffer, at: number, end: number): Row | undefined {
    const { raw = false, rowMode, rowTexts } = this.options;
    return this.#filter?.(1 + int32At(bytes, at + 1), (isLazy) => {
      const formats = isLazy ? decoder.lazyFormats(raw) : undefined;
      if (raw) return decoder.texts(bytes, at, end, formats) as unknown as Row;
      const row = decoder.decode(bytes, at, end, { formats, rowMode, format: this.format });
      if (!isLazy) rowTexts?.set(row, decoder.rowTexts(bytes, at, end));
      return row;
    });
  }

  /** Decodes deferred rows with the types that are now known. Throws if decoding fails. */
  decodeDeferred(result: CommandResult): void {
    const { deferred: decoder, rows } = result;
    if (!decoder) return;
    decoder.resolveTypes();
    this.#filter = this.options.limit?.open(decoder.fields);
    const messages = rows.map(({ message }) => message as Buffer);
    const read = messages.map((message) => this.#read(decoder, message, 0, message.length) as Row);
    result.rows = this.#filter ? read.filter(Boolean) : read;
    result.deferred = undefined;
  }

  /** Records the time zone of the last result, which the next statement may change. */
  noteZone(types: TypeMap): void {
    const { result, format } = this, { timeZone } = types.settings;
    this.rowZone = timeZone;
    if (!result || !format?.describe) return;
    this.result = {
      ...result,
      fields: format.describe(result.fields, types.inEffect(timeZone).name),
    };
  }

  /** A hook for steps that decode lazily. Called after the last row, before the date format can change. */
  decodeRest(): void {}

  /** Removes the row that was just added. */
  protected takeRow(): Row {
    return this.#rows?.pop() as Row;
  }

  /** Handles the completion of one of the step's own commands. */
  complete(tag: string, warning: ServerWarning | undefined): void {
    const { decoder } = this.source;
    const deferred = this.#isDeferred ? decoder : undefined;
    this.hasDeferred ||= this.#isDeferred;
    // Under a limit, only a script's last result is read, and its warning. Commands without rows may follow that result
    // (`session-reset/isolate.ts`).
    if (this.options.limit && this.#rows) {
      this.earlier &&= this.earlier.filter((one) => one.warning).slice(-1);
    }
    if (this.result) (this.earlier ??= []).push(this.result);
    this.result = { rows: this.#rows ?? [], fields: decoder?.fields ?? [], tag, warning, deferred };
    if (decoder && decoder.floats > 0 && this.source !== this) {
      this.source.hasManyFloats = decoder.floats * this.result.rows.length >= MIN_BINARY_FLOATS;
    }
    this.#previousRows = this.#rows ?? this.#previousRows;
    this.#rows = undefined;
    this.#isDeferred = false;
    this.decoder = undefined;
  }
}
