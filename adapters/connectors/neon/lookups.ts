/**
 * Learns what Neon's HTTP API does not report, and some values depend on: the session's time zone, and the types of
 * parameters. Statements without such values cost nothing more.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer, RawRow } from "../../../src/model/result.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import { TextCache } from "../../../src/model/text-cache.ts";
import { type TimeZone, timeZoneOf, UTC } from "../../shared/postgres/types/time-zone.ts";
import { parameterText } from "../../shared/postgres/types/value-text.ts";
import { epochMs, randomUuid } from "../../shared/runtimes/prerender.ts";
import type { EncodedStatement } from "./http-query.ts";
import type { TypeKind, TypeKinds } from "./parameters.ts";

/** Runs statements in one request, on one server session. */
export type Ask = (statements: readonly EncodedStatement[]) => Promise<readonly Answer[]>;

/** As long as `holdfast/postgres` trusts a description. */
const MAX_AGE_MS = 60_000;

const ZONE = "select pg_catalog.current_setting('TimeZone')";
/** Fails unless the zone has one of the names in `$1`. Plain SQL has no RAISE. The comment is for the server's log. */
const ZONE_CHECK = "/* holdfast checks the time zone that it has assumed */ " +
  "select 1 / (pg_catalog.current_setting('TimeZone') = any($1::text[]))::int";
const DIVISION_BY_ZERO = "22012";
const UTC_NAMES: readonly string[] = ["GMT", "UTC", "Etc/UTC", "Etc/GMT"];

/** A domain has the output function of its base type. */
const TYPES =
  "select t.typoutput::text, e.typoutput::text from pg_catalog.pg_prepared_statements, " +
  "pg_catalog.unnest(parameter_types) with ordinality as p (type, at) " +
  "join pg_catalog.pg_type t on t.oid = p.type left join pg_catalog.pg_type e on e.oid = t.typelem " +
  "where name = $1 order by at";

/**
 * What earlier clients of this process have found, for one that is made for each request. It only chooses what is checked,
 * and in which request.
 */
const earlier = { zone: UTC, readsTimestamps: /* @__PURE__ */ new TextCache<true>() };

/** What the connections of one connector have looked up. */
export class Lookups {
  #zone: { readonly value: TimeZone; readonly at: number } | undefined;
  #types: TextCache<{ readonly value: TypeKinds; readonly at: number }> | undefined;

  /** The zone of the sessions that serve HTTP requests, if it is known. */
  get zone(): TimeZone | undefined {
    return current(this.#zone);
  }

  /** Whether the statement's result will probably need the zone. */
  expectsTimestamps(text: string): boolean {
    return earlier.readsTimestamps.get(text) === true;
  }

  noteTimestamps(text: string): void {
    earlier.readsTimestamps.set(text, true);
  }

  async askZone(ask: Ask): Promise<TimeZone> {
    const [answer] = await ask([internal({ text: ZONE })]);
    return this.#learn(timeZoneOf(rowsOf(answer)[0]?.[0] ?? ""));
  }

  /**
   * Saves the request of `askZone`: `send` puts `check` before a statement that assumes `zone`, in one transaction. Resolves
   * to `undefined` if the check has failed, so that nothing has run. Then it calls `askZone`, so that either way the zone is
   * known afterwards.
   */
  async assumingZone<T>(
    send: (zone: TimeZone, check: EncodedStatement) => Promise<T>,
    askZone: () => Promise<TimeZone>,
  ): Promise<T | undefined> {
    const zone = this.#zone?.value ?? earlier.zone;
    const names = zone.isUtc ? [...UTC_NAMES, zone.name] : [zone.name];
    try {
      const sent = await send(zone, internal({ text: ZONE_CHECK, params: [names] }));
      this.#learn(zone);
      return sent;
    } catch (error) {
      if (!(error instanceof Failure) || error.code !== DIVISION_BY_ZERO) throw error;
      // In the assumed zone the check has passed, so the error is the statement's own.
      if (names.includes((await askZone()).name)) throw error;
      return undefined;
    }
  }

  /** `key` stands for the text and the settings under which it is parsed. */
  typesOf(key: string): TypeKinds | undefined {
    return current(this.#types?.get(key));
  }

  /** Rejects with the error that the statement itself would get if it cannot be parsed. */
  async askTypes(key: string, text: string, ask: Ask): Promise<TypeKinds> {
    const name = `holdfast_${randomUuid().replaceAll("-", "")}`, prefix = `prepare ${name} as `;
    const [, answer] = await ask([
      internal({ text: prefix + text }),
      internal({ text: TYPES, params: [name] }),
      internal({ text: `deallocate ${name}` }),
    ]).catch((error: unknown) => Promise.reject(withoutPrefix(error, prefix)));
    const value = new Map(rowsOf(answer).map((row, i) => [i, kindOf(row)]));
    (this.#types ??= new TextCache()).set(key, { value, at: epochMs() });
    return value;
  }

  #learn(zone: TimeZone): TimeZone {
    this.#zone = { value: zone, at: epochMs() };
    return earlier.zone = zone;
  }
}

function current<T>(found: { readonly value: T; readonly at: number } | undefined): T | undefined {
  return found && Math.abs(epochMs() - found.at) < MAX_AGE_MS ? found.value : undefined;
}

/** A statement of holdfast's own, whose parameters are strings or numbers. */
export function internal(
  { text, params = [] }: Pick<BoundText, "text"> & Partial<BoundText>,
): EncodedStatement {
  return {
    text,
    params: params.map((one) => one === null ? null : parameterText(one)),
    isInternal: true,
  };
}

function rowsOf(answer: Answer | undefined): readonly RawRow[] {
  return (answer?.rows ?? []) as unknown[] as RawRow[]; // they are not decoded yet
}

function kindOf([output, ofElements]: RawRow): TypeKind {
  if (output === "json_out" || output === "jsonb_out") return "json";
  if ((ofElements ?? output) === "timestamp_out") return "timestamp";
  return output === "array_out" ? "array" : "other";
}

function withoutPrefix(error: unknown, prefix: string): unknown {
  if (!(error instanceof Failure) || error.report?.position === undefined) return error;
  const { origin, phase, code = "", message, connection, report } = error;
  const position = error.report.position - prefix.length;
  return new Failure({ origin, phase, code, message, connection, report: { ...report, position } });
}
