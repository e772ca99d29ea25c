/**
 * How a step is sent, and the statement that it is sent as. `exec-mode.ts` chooses.
 *
 * @module
 */

import type { RowDecoder, RowSource } from "../../types/row-decoder.ts";
import type { TextFacts } from "../sql/text-facts.ts";
import type { Description } from "./descriptions.ts";

/** A statement on one connection. */
export class Statement implements RowSource {
  /** Its text, after the settings that it was parsed under (`parse-settings.ts`). */
  readonly key: string;
  /** The key that it shares with similar texts (`sql/normalise.ts`), if its types had to be asked for. */
  normalKey: string | undefined = undefined;
  /** Empty: it is not prepared. */
  name = "";
  description: Description;
  decoder: RowDecoder | undefined = undefined;
  fixedFor: string | undefined = undefined;
  /** The one that all its runs in the mode `prepared` share. */
  plan: Plan | undefined = undefined;
  /** How often its cache has found it lately. */
  uses = 0;

  constructor(key: string, description: Description) {
    this.key = key;
    this.description = description;
  }
}

/**
 * - `prepared`: Bind and Execute of a statement that is prepared on this connection
 * - `prepare`: the same after its Parse
 * - `unnamed`: Parse, Bind and Execute of the unnamed statement
 * - `describe`: Parse and Describe, to learn the types of the parameters. `unnamed` follows in the next round trip
 * - `checked`: Parse, a check by the server that the types are as assumed, Bind and Execute (`type-check.ts`)
 * - `simple`: a Query message
 */
export type ExecMode = "prepared" | "prepare" | "unnamed" | "describe" | "checked" | "simple";

/** What values are encoded by: types that the server has just told, or told earlier, or none. */
export type Basis = "certain" | "remembered" | "guessed";

const NOTHING: readonly never[] = [];

/** What the server is to confirm before it runs a statement. */
export interface TypeCheck {
  /** The name under which the statement is parsed, for this one run. */
  readonly name: string;
  /** For each parameter, the types that it must not have. Absent: it must have the one in `expected`. */
  readonly excluded?: readonly (readonly number[])[];
  readonly expected: readonly number[];
}

/** How one step is sent. */
export class Plan {
  readonly mode: ExecMode;
  readonly basis: Basis;
  readonly facts: TextFacts;
  /** `undefined`: nothing is remembered of it, before or after. */
  readonly statement: Statement | undefined;
  /** The parameter types for its Parse, 0 where the server is to decide. */
  declared: readonly number[] = NOTHING;
  /** The statements that were closed ahead of its Parse. */
  closed: readonly string[] = NOTHING;
  /** Its connection has a description of its own, which the run need not replace if the server tells the same. */
  isKnown = false;
  /** In the mode `checked`. */
  check: TypeCheck | undefined = undefined;

  constructor(mode: ExecMode, basis: Basis, facts: TextFacts, statement?: Statement) {
    this.mode = mode;
    this.basis = basis;
    this.facts = facts;
    this.statement = statement;
  }

  declaring(types: readonly number[]): this {
    this.declared = types;
    return this;
  }
}
