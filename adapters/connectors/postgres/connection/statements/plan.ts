/**
 * A plan states which protocol messages are sent for a step (one execution of a statement). It is unrelated to the
 * server's query plan. `exec-mode.ts` chooses the plan.
 *
 * @module
 */

import type { BindValue } from "../../../../shared/postgres/protocol/frontend.ts";
import type { RowDecoder, RowSource } from "../../../../shared/postgres/types/row-decoder.ts";
import type { TextFacts } from "../../../../shared/postgres/sql/text-facts.ts";
import type { Description } from "./descriptions.ts";

/** An entry of a connection's statement cache. */
export class Statement implements RowSource {
  /** The cache key: the settings that affect parsing, such as `search_path`, followed by the text. */
  readonly key: string;
  /** The prepared statement's name; empty if not prepared. */
  name = "";
  description: Description;
  decoder: RowDecoder | undefined;
  fixedFor: string | undefined;
  /** The number of recent cache hits. */
  uses = 0;

  constructor(key: string, description: Description) {
    this.key = key;
    this.description = description;
  }
}

/**
 * The messages that are sent for a step.
 *
 * - `prepared`: Bind and Execute of a statement that is prepared on this connection
 * - `prepare`: Parse under a new name, Bind and Execute
 * - `unnamed`: Parse, Bind and Execute of the unnamed statement
 * - `describe`: Parse and Describe, to learn the types of the parameters. `unnamed` follows in the next round trip
 * - `checked`: Parse, a check by the server that the types are as assumed, Bind and Execute (`type-check.ts`)
 * - `tried`: as `unnamed`, but the client compares the types afterwards, and undoes a wrong run (`trial.ts`)
 * - `explained`: as `describe`, but as a complete EXPLAIN of the statement (`trial.ts`)
 * - `simple`: a Query message
 */
export type ExecMode =
  | "prepared"
  | "prepare"
  | "unnamed"
  | "describe"
  | "checked"
  | "tried"
  | "explained"
  | "simple";

/**
 * The source of the parameter types. `certain`: declared or just described. `remembered`: from a cache. `guessed`:
 * assumed from the values.
 */
export type Basis = "certain" | "remembered" | "guessed";

const NOTHING: readonly never[] = [];

/** The parameter types that the server must confirm before it runs a statement. */
export interface TypeCheck {
  /** The name under which the statement is parsed, for this one run. */
  readonly name: string;
  /** The types that each parameter must not have. If absent, the types must equal `expected`. */
  readonly excluded?: readonly (readonly number[])[];
  readonly expected: readonly number[];
  /** The indexes of the parameters that must not be a domain over JSON. */
  readonly plainStrings: readonly number[];
}

/** How one step is sent. */
export class Plan {
  readonly mode: ExecMode;
  readonly basis: Basis;
  readonly facts: TextFacts;
  /** `undefined` if the step bypasses the statement cache. */
  readonly statement: Statement | undefined;
  /** The parameter types to declare in the Parse; 0 lets the server infer a type. */
  readonly declared: readonly number[];
  /** The names of the statements whose Close was sent before this Parse. */
  closed: readonly string[] = NOTHING;
  /** Whether the connection's cache has the statement, so that unchanged types need no cache update. */
  isKnown = false;
  /** Set only in the mode `checked`. */
  check: TypeCheck | undefined;
  /** Set only in the modes `tried` and `explained`: the values of the Bind, and whether a savepoint precedes it. */
  trial: { readonly values: readonly BindValue[]; readonly hasSavepoint: boolean } | undefined;

  constructor(
    mode: ExecMode,
    basis: Basis,
    source: Statement | TextFacts,
    declared: readonly number[] = NOTHING,
  ) {
    this.mode = mode;
    this.basis = basis;
    const isCached = source instanceof Statement;
    this.facts = isCached ? source.description.facts : source;
    this.statement = isCached ? source : undefined;
    this.declared = declared;
  }
}
