/**
 * The ways a statement can take on its connection. The first time in a process postgres.js runs it, which asks the
 * server for its parameters' types; from then on it goes in one message, and where the session is this connection's own
 * it is prepared there, unless it has a time literal (`time-literals.ts`).
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { Socket } from "node:net";
import type { PipelineReceiver, RunOptions } from "../../../../src/ports.ts";
import { columnValues } from "../sql/column-values.ts";
import { clientFailure } from "../../protocol/failure.ts";
import type { ServerFields } from "../../protocol/error-fields.ts";
import type { UserDefinedTypes } from "../../types/user-defined-types.ts";
import { parameterProblem } from "../../protocol/unsendable.ts";
import type { AsyncMessages } from "../async-messages.ts";
import { type Described, describedBy, type Descriptions } from "./parameter-descriptions.ts";
import { type Driver, type DriverOptions, SCRIPT, UNNAMED } from "../driver.ts";
import { copyProblem } from "../sql/copy-to-client.ts";
import type { DatedStatement } from "./description-age.ts";
import { DriverRun } from "./driver-run.ts";
import type { Exchange, Line, Settle } from "./exchange.ts";
import { uncacheable } from "../../config/hyperdrive.ts";
import type { Target } from "../../config/options.ts";
import { changesForm, isLasting, keepsForm } from "./parameter-types.ts";
import { encodeClose, encodeParse } from "./parse-message.ts";
import {
  encode,
  encodeInto,
  hint,
  type PreparedStatement,
  type Writing,
} from "./prepared-statement.ts";
import { StatementCache, toPreparedStatement } from "./statement-cache.ts";
import { OWN_NAME } from "../detect-pooler.ts";
import {
  type Doubt,
  PreparedCall,
  PreparedRun,
  type SentStatement,
  type StatementMemory,
} from "./prepared-run.ts";
import { NO_COLUMNS, type Reading } from "./read-rows.ts";
import { whatIsOutdated } from "./outdated-statement.ts";
import { encodeScript, ScriptRun, type ScriptSettle } from "./script-run.ts";
import { INTEGER_TYPES, rowReaderFor } from "./row-reader.ts";
import { ShapeCache } from "./shape-cache.ts";
import { withoutMemory } from "./native-statement.ts";
import { SessionTracker } from "./session-tracker.ts";
import { isFixedByParse } from "../sql/text-facts.ts";
import type { WriteBuffer } from "../write-buffer.ts";

/** Whose statements they are. */
export interface StatementOwner extends Line {
  readonly inTransaction: boolean;
  /** It is on its way; what comes next is its answer. */
  take(exchange: Exchange): void;
}

/** What they lead over. */
export interface RunnerParts {
  readonly target: Target;
  readonly socket: Socket;
  readonly writes: WriteBuffer;
  readonly driver: Driver;
  readonly descriptions: Descriptions;
  readonly ownTypes: UserDefinedTypes;
  readonly asyncMessages: AsyncMessages;
}

/** The Sync at the end of a message, and the Execute before it. */
const SYNC_LENGTH = 5;
const EXECUTE_LENGTH = 10;
/** Describe, of the portal without a name. */
const DESCRIBE_PORTAL = Buffer.from([68, 0, 0, 0, 6, 80, 0]);

/** Of a statement without parameters nothing needs to be known. */
const PLAIN: Described = {
  plan: { hints: [], name: "", types: [], ...NO_COLUMNS },
  declared: [],
};

const NO_WRITING: Writing = { serializers: {}, sendsBytes: false, integerTypes: [] };

/** One connection's. */
export class StatementRunner implements StatementMemory {
  readonly reading: Reading;
  readonly shapes: ShapeCache;
  readonly #owner: StatementOwner;
  readonly parts: RunnerParts;
  readonly #cache: StatementCache;
  readonly #session: SessionTracker;
  #integerTypes: readonly number[] | undefined;

  constructor(owner: StatementOwner, parts: RunnerParts) {
    this.#owner = owner;
    this.parts = parts;
    this.#cache = new StatementCache(parts.descriptions);
    this.#session = new SessionTracker(owner);
    const { parsers, transforms } = parts.driver;
    this.reading = {
      parsers,
      transforms: parts.target.transform === undefined ? undefined : transforms,
      ownTypes: parts.ownTypes,
      line: {
        die: (failure) => owner.die(failure),
        get inTransaction(): boolean {
          return owner.inTransaction;
        },
        ask: (text, settle) => this.runScript(text, true, settle),
        answered: (hasFailed) => this.#session.answered(hasFailed),
      },
    };
    this.shapes = new ShapeCache(this.reading);
  }

  /**
   * Looks at a text that is about to be sent: it may set `search_path` or the role, or change the schema. Its run reports
   * the outcome, by `reading.line.answered`. `false`: it was refused.
   */
  admit(text: string, params: readonly unknown[], { reject }: Pick<Settle, "reject">): boolean {
    const problem = copyProblem(text);
    if (problem === undefined) this.#session.note(text, params);
    else reject(problem);
    return problem === undefined;
  }

  /** Sends a statement whose text and parameters can be sent. */
  run(given: string, params: readonly unknown[], options: RunOptions, settle: Settle): void {
    const { driver, target } = this.parts;
    const isKept = target.hyperdrive?.cached === true && options.mayBeOld !== true;
    const text = isKept ? uncacheable(given) : given;
    const raw = options.raw === true;
    if (!options.prepare && params.length === 0) {
      if (!this.admit(text, params, settle)) return;
      return this.runByDriver(text, params, inManner(SCRIPT, raw), settle);
    }
    const mayPrepare = options.prepare && options.mayStay !== false && !isKept;
    const sent = this.choose(text, params, raw, mayPrepare);
    const plan: DatedStatement | undefined = sent?.plan;
    if (plan?.hasChanges !== false && !this.admit(text, params, settle)) return;
    if (sent === undefined || driver.writing === undefined) this.#ask(text, params, raw, settle);
    else this.#send(sent, settle);
  }

  /** How a statement can go in one message. `undefined`: the server has to describe it first. */
  choose(
    text: string,
    params: readonly unknown[],
    raw: boolean,
    mayPrepare: boolean,
  ): SentStatement | undefined {
    this.#cache.begin(this.#session.key());
    const known = this.#cache.find(text, params);
    const prepares = mayPrepare && this.parts.target.prepare && this.#keepsStatements;
    if (prepares && known !== undefined && this.#isLasting(known, params, raw)) {
      if (known.name !== "") return new PreparedCall(text, params, raw, known);
      if (isFixedByParse(text)) return unnamed(text, params, raw, known);
      const plan = this.#cache.named(known);
      return { text, params, raw, plan, isParsed: true, declared: plan.types };
    }
    const described = this.#described(known, text, params, raw);
    if (described === undefined) return undefined;
    const { plan, declared } = described;
    return { text, params, raw, plan, isParsed: true, declared };
  }

  /**
   * Sends a statement that is prepared here, or never will be, and whose answer can be read without another question to
   * the server. `false`: it is no such statement, and nothing was sent.
   */
  runPipelined(
    text: string,
    params: readonly unknown[],
    options: RunOptions,
    receiver: PipelineReceiver,
  ): boolean {
    const { driver: { writing }, writes } = this.parts;
    if (!options.prepare || options.mayStay === false || writing === undefined) return false;
    this.#cache.begin(this.#session.key());
    const plan = this.#cache.find(text, params);
    const raw = options.raw === true;
    if (plan?.hasChanges !== false || (!raw && plan.newTypes !== undefined)) return false;
    if (plan.name === "" && !isPipelinedUnnamed(text, plan, raw)) return false;
    const sent = plan.name === ""
      ? unnamed(text, params, raw, plan)
      : new PreparedCall(text, params, raw, plan);
    try {
      if (parameterProblem(params) !== undefined || !this.#isLasting(plan, params, raw)) {
        return false;
      }
      if (sent.isParsed) writes.append(this.encode(sent));
      else encodeInto(writes, sent, writing);
    } catch {
      // `run` reports what is wrong with the parameters.
      return false;
    }
    this.#owner.take(new PreparedRun(this.#owner, this, sent, receiver));
    writes.send(receiver.expectsMore);
    return true;
  }

  /** Sends a script of statements that answer one by one. */
  runScript(given: string, raw: boolean, settle: ScriptSettle): void {
    const { socket, target } = this.parts;
    const text = target.hyperdrive?.cached === true ? uncacheable(given) : given;
    if (!this.admit(text, [], settle)) return;
    this.#owner.take(new ScriptRun(this.#owner, settle, this.reading, raw));
    socket.write(encodeScript(text));
  }

  runByDriver(
    text: string,
    params: readonly unknown[],
    how: DriverOptions,
    settle: Settle,
  ): void {
    const hints = how.simple ? [] : params.map(hint);
    const { driver } = this.parts;
    const run = new DriverRun(this.#owner, driver, settle, {
      reading: this.reading,
      raw: how.raw === true,
      learn: (types, columns) => {
        if (how.simple) return;
        const plan = toPreparedStatement(types, hints, columns);
        if (plan === undefined) return;
        const isPlain = plan.types.every(keepsForm);
        this.#cache.learn(text, isPlain ? plan : { ...plan, columnValues: columnValues(text) });
      },
    });
    this.#owner.take(run);
    run.follow(driver.run(text, params, how));
  }

  /** Asks under which names the server knows the question itself, and tells its name here. */
  queryOwnStatementName(settle: Settle): string {
    const plan = this.#cache.named(PLAIN.plan);
    const sent: SentStatement = { text: OWN_NAME, params: [], raw: true, plan, isParsed: true };
    const bytes = encode(plan, [], NO_WRITING);
    const sync = bytes.length - SYNC_LENGTH;
    this.#owner.take(new PreparedRun(this.#owner, withoutMemory(this), sent, settle));
    this.parts.socket.write(Buffer.concat([
      encodeParse(plan.name, OWN_NAME, []),
      bytes.subarray(0, sync),
      encodeClose(plan.name),
      bytes.subarray(sync),
    ]));
    return plan.name;
  }

  learn(text: string, plan: PreparedStatement): void {
    if (plan.name === "") return this.#cache.learn(text, plan);
    this.#integerTypes ??= withoutOwnParser(INTEGER_TYPES, this.parts.target);
    this.#cache.learn(text, { ...plan, readRow: rowReaderFor(plan.columns, this.#integerTypes) });
  }

  /** The server has dropped the session's prepared statements. */
  deallocated(): void {
    this.#cache.outdate();
  }

  doubt(sent: SentStatement, error: ServerFields): Doubt {
    const doubt = whatIsOutdated(sent, error);
    if (doubt !== "none") this.#cache.forget(sent.text);
    if (doubt !== "outdated") return doubt;
    const { asyncMessages, descriptions, ownTypes } = this.parts;
    // Whatever else was remembered may be as old.
    descriptions.forgetAll();
    ownTypes.forget();
    // "prepared statement … does not exist": the pooler does not do any more what it did.
    if (asyncMessages.isPooled && error.code === "26000") descriptions.isFollowed = false;
    return doubt;
  }

  again({ text, params, raw }: SentStatement, settle: Settle): void {
    this.#ask(text, params, raw, settle);
  }

  #ask(text: string, params: readonly unknown[], raw: boolean, settle: Settle): void {
    this.runByDriver(text, params, inManner(UNNAMED, raw), settle);
  }

  /** What ends a text that a pooler is to prepare. Hyperdrive's cache finds a result by its text, which must not age. */
  get #mark(): string {
    const { descriptions, target } = this.parts;
    return descriptions.mark + (target.hyperdrive?.cached === true ? "" : this.#cache.mark);
  }

  /** Whether what is prepared is there for the next statement. */
  get #keepsStatements(): boolean {
    return !this.parts.asyncMessages.isPooled || this.parts.descriptions.isFollowed === true;
  }

  #isLasting(
    { types, columnValues: places }: PreparedStatement,
    params: readonly unknown[],
    raw: boolean,
  ): boolean {
    const { isUtc } = this.parts.asyncMessages;
    for (let i = 0; i < params.length; i++) {
      const type = types[i] ?? 0;
      if (!isLasting(params[i], type, raw, isUtc)) return false;
      if (places?.has(i + 1) === true && changesForm(params[i], type, raw)) return false;
    }
    return true;
  }

  /** How it can go in one message without being prepared. */
  #described(
    known: PreparedStatement | undefined,
    text: string,
    params: readonly unknown[],
    raw: boolean,
  ): Described | undefined {
    if (params.length === 0) return PLAIN;
    if (known !== undefined) return describedBy(known, params, raw);
    // What another connection was told would undo a transaction if it is outdated. Where statements cannot be prepared
    // it would cost a round trip for each.
    const isRisky = this.#owner.inTransaction && this.#keepsStatements;
    return isRisky ? undefined : this.#cache.findShared(text, params, raw);
  }

  #send(sent: SentStatement, settle: Settle): void {
    const { writes } = this.parts;
    let bytes: Buffer;
    try {
      bytes = this.encode(sent);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      return settle.reject(clientFailure(message, undefined, "sent", "usable"));
    }
    this.#owner.take(new PreparedRun(this.#owner, this, sent, settle));
    writes.append(bytes);
    writes.send(false);
  }

  /** Its messages, which end with Execute and Sync. Throws for a parameter that cannot be written. */
  encode({ plan, params, raw, text, declared }: SentStatement): Buffer {
    const { asyncMessages, driver } = this.parts;
    let bytes = encode(plan, params, driver.writing ?? NO_WRITING, raw);
    if (declared !== undefined) {
      const closes = this.#cache.takeClosing().map(encodeClose);
      const marked = asyncMessages.isPooled && plan.name !== "" ? text + this.#mark : text;
      bytes = Buffer.concat([...closes, encodeParse(plan.name, marked, declared), bytes]);
    } // The session that it meets may have prepared it only now, for a table that has other columns than it had.
    else if (asyncMessages.isPooled) bytes = describedAgain(bytes);
    return bytes;
  }
}

/** A statement that could be prepared but for its text: it is parsed with each run, in the same round trip. */
function unnamed(
  text: string,
  params: readonly unknown[],
  raw: boolean,
  plan: PreparedStatement,
): SentStatement {
  const declared = describedBy(plan, params, raw)?.declared ?? plan.types;
  return { text, params, raw, plan, isParsed: true, declared };
}

/** A text that is parsed anew may have a column of a new type, and in a pipeline the server cannot be asked about that. */
function isPipelinedUnnamed(text: string, { columns }: PreparedStatement, raw: boolean): boolean {
  return (raw || columns.length === 0) && isFixedByParse(text);
}

/** A Bind with its Execute, and the columns told in between. */
function describedAgain(bytes: Buffer): Buffer {
  const at = bytes.length - EXECUTE_LENGTH - SYNC_LENGTH;
  return Buffer.concat([bytes.subarray(0, at), DESCRIBE_PORTAL, bytes.subarray(at)]);
}

function withoutOwnParser(types: readonly number[], target: Target): readonly number[] {
  const parsed = Object.values(target.types).flatMap(({ from }) => from).map(Number);
  return types.filter((type) => !parsed.includes(type));
}

function inManner(how: DriverOptions, raw: boolean): DriverOptions {
  return raw ? { ...how, raw } : how;
}
