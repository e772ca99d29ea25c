/**
 * The one place that chooses how a statement is sent.
 *
 * @module
 */

import { copyRefused, unencodable } from "../../protocol/failure.ts";
import type { BindValue } from "../../protocol/frontend.ts";
import type { TypeMap } from "../../types/type-map.ts";
import { BYTEA } from "../../types/type-oids.ts";
import { typeHint } from "../../types/typed-value.ts";
import type { SessionStatus } from "../session-status.ts";
import { factsOf, type TextFacts } from "../sql/text-facts.ts";
import type { Step } from "../step.ts";
import { type Description, type Descriptions, schemaVersion } from "./descriptions.ts";
import { areLasting, canBeGuessed, declaredTypes, isGuessWrong } from "./parameter-types.ts";
import type { Statement, StatementCache } from "./statement-cache.ts";

/**
 * - `prepared`: Bind and Execute of a statement that is prepared on this connection
 * - `prepare`: the same after its Parse
 * - `unnamed`: Parse, Bind and Execute of the unnamed statement
 * - `describe`: Parse and Describe, to learn the types of the parameters. `unnamed` follows in the next round trip
 * - `simple`: a Query message
 */
export type ExecMode = "prepared" | "prepare" | "unnamed" | "describe" | "simple";

/**
 * What may be risked to save a round trip. `none`: an error would undo a transaction that cannot be begun again.
 * `refusal`: the server may refuse a Bind. `rerun`: the statement may also run with a wrong value, and then again.
 */
export type Risk = "none" | "refusal" | "rerun";

/** How one step is sent. */
export class Plan {
  readonly mode: ExecMode;
  readonly facts: TextFacts;
  /** `undefined`: nothing is remembered of it, before or after. */
  readonly statement: Statement | undefined;
  /** The parameter types for its Parse, 0 where the server is to decide. */
  readonly declared: readonly number[];
  /** What its values were encoded by: types that the server has just told, or told earlier, or none. */
  basis: "certain" | "remembered" | "guessed" = "certain";
  values: readonly BindValue[] = NOTHING;
  /** The statements that were closed ahead of it. */
  closed: readonly string[] = NOTHING;

  constructor(
    mode: ExecMode,
    facts: TextFacts,
    statement?: Statement,
    declared?: readonly number[],
  ) {
    this.mode = mode;
    this.facts = facts;
    this.statement = statement;
    this.declared = declared ?? NOTHING;
  }
}

const NOTHING: readonly never[] = [];

/** What a connection knows when it chooses. */
export interface Knowledge {
  readonly types: TypeMap;
  readonly status: SessionStatus;
  readonly cache: StatementCache;
  readonly descriptions: Descriptions;
  /** The connector's option. */
  readonly prepares: boolean;
  readonly now: number;
  /** Stands for the settings under which the next statement is parsed. */
  readonly settings: { readonly key: string };
}

/** Plans a step and encodes its values; `described` is its plan of the last round trip. Throws a `Failure`. */
export function planStep(step: Step, known: Knowledge, risk: Risk, described?: Plan): Plan {
  const { statement, facts } = described ?? {};
  const plan = statement === undefined || facts === undefined
    ? choose(step, known, risk)
    // Parsed again: behind a pooler the next round trip may meet another session.
    : new Plan("unnamed", facts, statement, statement.description.types);
  if (plan.facts.copiesToClient) throw copyRefused("unsent");
  if (plan.mode !== "describe") plan.values = encode(step, plan, known.types);
  return plan;
}

function choose(step: Step, known: Knowledge, risk: Risk): Plan {
  const { text, params, options: { prepare, mayStay, protocol, raw = false } } = step;
  const { status, descriptions, settings } = known;
  if (step.isSimple) return new Plan("simple", factsOf(text));
  // As `pg` sends it: its literals, names, types and plan are always those of this moment.
  if (protocol === "unnamed") return new Plan("unnamed", factsOf(text));
  // No text contains a NUL.
  const key = settings.key === "" ? text : `${settings.key}\0${text}`;
  const own = known.cache.find(key, params, known.now);
  const keeps = !status.isPooled || descriptions.keepsStatements === true;
  const mayPrepare = prepare && mayStay !== false && known.prepares && keeps;
  if (own !== undefined && mayPrepare && areLasting(own.description, params, raw, status.isUtc)) {
    const { facts, types } = own.description;
    if (own.name !== "") return remembered(new Plan("prepared", facts, own));
    if (!facts.hasTimeLiteral) return remembered(new Plan("prepare", facts, own, types));
    const declared = declaredTypes(own.description, params, raw) ?? types;
    return remembered(new Plan("unnamed", facts, own, declared));
  }
  // What another connection was told may be outdated. Where nothing can be prepared, to ask would cost a round trip for each.
  const told = own?.description ??
    (risk === "none" && keeps ? undefined : descriptions.find(key, params, known.now));
  const declared = params.length > 0 && told && declaredTypes(told, params, raw);
  if (!declared) {
    return withoutTypes(step, key, known, told && isGuessWrong(told, params, raw) ? "none" : risk);
  }
  const statement = { key, name: "", description: told, decoder: own?.decoder };
  return remembered(new Plan("unnamed", told.facts, statement, declared));
}

/** For a statement of whose parameters nothing useful is known. */
function withoutTypes(step: Step, key: string, { types, status }: Knowledge, risk: Risk): Plan {
  const { text, params, options: { raw = false } } = step;
  const facts = factsOf(text);
  const hints = params.map(typeHint);
  // For a column of texts the server would turn declared bytes into `\x…`.
  const declared = hints.map((hint, i) =>
    hint === BYTEA && facts.columnValues.has(i + 1) ? 0 : hint
  );
  const description: Description = {
    facts,
    hints,
    types: declared,
    columnValues: undefined,
    at: Date.now(),
    schema: schemaVersion(),
  };
  const statement = { key, name: "", description, decoder: undefined };
  const open = params.filter((value, i) =>
    declared[i] === 0 && value !== null && !(raw && typeof value === "string")
  );
  const mayGuess = risk !== "none" && !types.isCustom && status.isUtf8 &&
    open.every((value) => canBeGuessed(value, risk === "rerun"));
  const plan = new Plan(
    open.length === 0 || mayGuess ? "unnamed" : "describe",
    facts,
    statement,
    declared,
  );
  if (open.length > 0 && mayGuess) plan.basis = "guessed";
  return plan;
}

function remembered(plan: Plan): Plan {
  plan.basis = "remembered";
  return plan;
}

/** The texts of a `raw` statement go as they are. So do the bytes of one without a description, whatever their type. */
function encode({ params, options }: Step, { statement }: Plan, map: TypeMap): BindValue[] {
  const types = statement?.description.types;
  const values = new Array<BindValue>(params.length);
  for (let i = 0; i < params.length; i++) {
    const value = params[i];
    const isReady = typeof value === "string" ? options.raw : !types && value instanceof Uint8Array;
    try {
      values[i] = isReady ? value as BindValue : map.encode(value, types?.[i] ?? 0);
    } catch (error) {
      throw unencodable(i, error);
    }
  }
  return values;
}
