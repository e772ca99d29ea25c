/**
 * Sends the statements of one request with their values in the session's time zone and for their types, and looks those
 * up first if a value needs it.
 *
 * @module
 */

import { withComment } from "../../../src/statement/comment.ts";
import { Failure } from "../../../src/model/failure.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import type { RunOptions } from "../../../src/ports/connector.ts";
import type { RunningRequest } from "../../shared/fetch/request-slot.ts";
import {
  alreadyEndedFailure,
  clientFailure,
  messageOf,
  valueFailure,
} from "../../shared/postgres/protocol/failure.ts";
import { isQuery } from "../../shared/postgres/sql/preparable.ts";
import { PARSE_SETTINGS } from "../../shared/postgres/sql/tracked-settings.ts";
import { zoneSetBy } from "../../shared/postgres/sql/zone-settings.ts";
import { encode } from "../../shared/postgres/types/pg-values.ts";
import { type TimeZone, UTC } from "../../shared/postgres/types/time-zone.ts";
import {
  isTimestamp,
  type TimestampZone,
  zoneOfOption,
} from "../../shared/postgres/types/timestamp-zone.ts";
import type { EncodedStatement } from "./http-query.ts";
import type { Ask, Lookups } from "./lookups.ts";
import { encodeStatement, mayHoldDate, needsTypes, type TypeKinds } from "./parameters.ts";

/** A statement's text and parameters, as they are sent. */
export type Encoded = Pick<EncodedStatement, "text" | "params">;

/** One request, over HTTP or on a session. */
export interface Exchange {
  readonly statements: readonly BoundText[];
  readonly options: Partial<RunOptions>;
  /** The option `timestamp`. */
  readonly option: TimestampZone | undefined;
  /** The option `temporal`. */
  readonly temporal: boolean;
  /** The zone that a session has reported so far, or that settings give to the request. */
  readonly zone: () => TimeZone | undefined;
  /** On a session, an error may abort a transaction. Over HTTP, a request that has failed has changed nothing. */
  readonly isOnSession: boolean;
  readonly lookups: Lookups;
  readonly running: RunningRequest;
  /** Has the settings of the statements. */
  readonly ask: Ask;
  /** Resolves to raw answers. Only one query over HTTP gets a `check`, which has to run before it in its transaction. */
  readonly send: (
    encoded: readonly Encoded[],
    check?: EncodedStatement,
  ) => Promise<readonly Answer[]>;
}

/** Raw answers, and if any has a `timestamp`, the zone of each. */
export interface ZonedAnswers {
  readonly answers: readonly Answer[];
  readonly zones: readonly TimeZone[];
}

/** Rejects only with a `Failure`. */
export async function exchangeValues(given: Exchange): Promise<ZonedAnswers> {
  const { statements, options, option, temporal, lookups } = given;
  const exchange = options.comment === undefined ? given : commented(given, options.comment);
  const text = statements[0]?.text ?? "";
  // A caller of raw rows or of Temporal values needs the zone only to pass it on (`typed-format.ts`).
  const makesDates = options.raw !== true && !temporal;
  const readsDates = !option && (makesDates || options.limit?.values !== undefined);
  const expectsZone = readsDates && lookups.expectsTimestamps(text);
  const answers =
    await (expectsZone || statements.some(hasObjects)
      ? sendWithLookups(exchange, expectsZone)
      : exchange.send(statements.map(encodePrimitives)));
  if (!readsDates || !answers.some(hasTimestamps)) return { answers, zones: [] };
  lookups.noteTimestamps(text);
  const zone = exchange.zone() ?? lookups.zone ?? await askAfterwards(exchange);
  return { answers, zones: zonesOf(statements, zone).slice(1) };
}

/** The lookups stay those of the plain texts. */
function commented(exchange: Exchange, comment: string): Exchange {
  const send: Exchange["send"] = (encoded, check) =>
    exchange.send(encoded.map((one) => ({ ...one, text: withComment(one.text, comment) })), check);
  return { ...exchange, send };
}

function hasObjects({ params }: BoundText): boolean {
  return params.some((value) => typeof value === "object" && value !== null);
}

function encodePrimitives({ text, params }: BoundText): Encoded {
  return encoding(() => ({ text, params: params.map((value) => encode(value)) }));
}

function hasTimestamps({ fields }: Answer): boolean {
  return fields.some(isTimestamp);
}

async function sendWithLookups(
  exchange: Exchange,
  expectsZone: boolean,
): Promise<readonly Answer[]> {
  const { statements, option, temporal, lookups } = exchange;
  const writesDates = !option &&
    encoding(() => statements.some(({ params }) => mayHoldDate(params, temporal)));
  let zone = exchange.zone() ?? lookups.zone;
  const askZone = (): Promise<TimeZone> => before(exchange, () => lookups.askZone(exchange.ask));
  if (!zone && (writesDates || expectsZone) && mayCheck(exchange)) {
    const answers = await lookups.assumingZone(
      (assumed, check) => sendIn(exchange, assumed, check),
      askZone,
    );
    if (answers !== undefined) return answers;
    zone = lookups.zone;
  }
  if (!zone && writesDates) zone = await askZone();
  return await sendIn(exchange, zone ?? UTC);
}

/** Another statement may not run in a transaction, or has to be the first in it. */
function mayCheck({ isOnSession, statements: [first, second] }: Exchange): boolean {
  return !isOnSession && second === undefined && isQuery(first?.text ?? "");
}

/** The zone before the first statement, and after each. */
function zonesOf(statements: readonly BoundText[], first: TimeZone): TimeZone[] {
  let zone = first;
  return [first, ...statements.map(({ text, params }) => zone = zoneSetBy(text, params) ?? zone)];
}

async function sendIn(
  exchange: Exchange,
  zone: TimeZone,
  check?: EncodedStatement,
): Promise<readonly Answer[]> {
  const { statements, option, temporal, options, isOnSession, lookups } = exchange;
  const zones = zonesOf(statements, zone);
  const parsedBy = options.settings?.entries.filter(([name]) => PARSE_SETTINGS.includes(name))
    .join();
  const encodeAll = async (hasFailed: boolean): Promise<Encoded[]> => {
    const all: Encoded[] = [];
    for (const [at, statement] of statements.entries()) {
      // The days of `holdfast/remote` are midnight in UTC, whatever the option says.
      const isOfRemote = option !== undefined && options.limit?.values?.name === "typed";
      const own = option && (isOfRemote || temporal)
        ? zoneOfOption(option)
        : option ?? zones[at] ?? zone;
      const key = `${parsedBy}\0${statement.text}`;
      let types = hasFailed ? undefined : lookups.typesOf(key);
      if (!types && encoding(() => needsTypes(statement, own, !isOnSession && !hasFailed))) {
        types = await describe(exchange, key, statement.text);
      }
      all.push(encoding(() => encodeStatement(statement, own, types, temporal)));
    }
    return all;
  };
  const encoded = await encodeAll(false);
  try {
    return await exchange.send(encoded, check);
  } catch (error) {
    if (isOnSession || !isRefusedAsJson(error)) throw error;
    const again = await encodeAll(true);
    if (JSON.stringify(again) === JSON.stringify(encoded)) throw error;
    return await exchange.send(again, check);
  }
}

/** `undefined` for a statement that PREPARE does not take, or that depends on an earlier one of its batch. */
async function describe(
  exchange: Exchange,
  key: string,
  text: string,
): Promise<TypeKinds | undefined> {
  const { lookups, ask, statements } = exchange;
  if (!isQuery(text)) return undefined;
  try {
    return await before(exchange, () => lookups.askTypes(key, text, ask));
  } catch (error) {
    if (statements.length > 1 && error instanceof Failure && error.code?.startsWith("42")) {
      return undefined;
    }
    throw error;
  }
}

/** While a lookup runs, and if it fails, the statements have not been sent. */
async function before<T>({ running }: Exchange, lookUp: () => Promise<T>): Promise<T> {
  running.phase = "connecting";
  try {
    return await lookUp();
  } catch (error) {
    const isAnswer = error instanceof Failure && error.origin === "server";
    throw isAnswer ? error : alreadyEndedFailure(error instanceof Failure ? error : undefined);
  } finally {
    running.phase = "sent";
  }
}

/** The failure of this lookup must not say that a write has not run. */
async function askAfterwards({ lookups, ask, options }: Exchange): Promise<TimeZone> {
  try {
    return await lookups.askZone(ask);
  } catch (error) {
    if (options.safety === "read") throw error;
    const message = "The statement has run, but the time zone of its timestamps could not be read";
    throw clientFailure(`${message}: ${messageOf(error)}`, undefined, "answering", "usable");
  }
}

function encoding<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof Failure ? error : valueFailure(error);
  }
}

/** 22P02 is "invalid input syntax". The name of the routine is never translated. */
function isRefusedAsJson(error: unknown): boolean {
  return error instanceof Failure && error.code === "22P02" &&
    /json/i.test(error.report?.routine ?? error.message);
}
