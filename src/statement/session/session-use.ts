/**
 * The kinds of session state that a statement can leave or read.
 *
 * @module
 */

/** The kinds of state that a statement can leave. */
export type SessionState =
  | "lock"
  | "listen"
  | "setting"
  | "variable"
  | "temporary"
  | "prepared"
  | "cursor"
  | "other";

/** The kinds of state that a statement can read from earlier ones. */
export type SessionMemory = "sequence" | "insertId" | "rows" | "warnings" | "variable";

/** How one statement uses its session. */
export interface SessionUse {
  /** The state that the statement leaves, and that its caller may rely on afterwards. */
  readonly leaves?: SessionState;
  /** The state that the statement needs from earlier ones. */
  readonly reads?: SessionMemory;
  /** The words of the statement that do it, such as `pg_try_advisory_lock()` or `SET`. */
  readonly by: string;
  /** Whether a function call does it, and not the statement's own syntax. */
  readonly isCall?: true;
  /** Whether the statement has an effect or a result besides the state that it leaves. */
  readonly works: boolean;
  /** The function by which it takes a lock of the session, anywhere in it, if it releases none. */
  readonly locks?: string;
  /** Whether it calls a function that releases such a lock. */
  readonly unlocks?: true;
}

/** An argument of `set_config`: a literal, the index of a parameter, or `undefined` for an expression. */
export type Argument = string | number | undefined;

/** The change of one setting. */
export interface SettingChange {
  readonly kind: "set";
  /** `all`: RESET ALL. `temp`: the temporary tables. `*`: one that does not affect how names are resolved. */
  readonly name: Argument;
  /** The parts of the new value, for comparison only. `null` resets the setting. */
  readonly value: readonly Argument[] | null;
  readonly isLocal: Argument;
  /** If the statement does nothing but set for the session: where LOCAL would stand, or where `false` does. */
  readonly scopeAt?: number | undefined;
}

/** One change of the settings or the schema. `discard`: DISCARD ALL. */
export type SessionChange = SettingChange | {
  readonly kind: "savepoint" | "rollback to" | "end" | "ddl" | "discard";
};

/** A change to a value that the text does not show. */
export function setToUnknown(name: string | undefined, isLocal = false): SettingChange {
  return { kind: "set", name, value: [undefined], isLocal: String(isLocal) };
}

/** Session state that outlasts its statement. */
export interface Left {
  readonly state: SessionState;
  /** The words of the statement that leaves it, such as `SET` or `pg_advisory_lock()`. */
  readonly by: string;
  /** The name by which a later statement can remove it. */
  readonly name?: Argument;
}

/** State that a statement leaves, or the `state name` of what it removes. */
export type StateStep = Left | string;

/** What one PostgreSQL statement may change, and its place in the text. */
export interface StatementEffects {
  readonly verb: string;
  readonly start: number;
  readonly end: number;
  /** `undefined`: the statement is not understood. */
  readonly leavesState: boolean | undefined;
  /** The called functions, but for built-in ones that only read. */
  readonly calls: readonly string[];
  readonly changes: readonly SessionChange[];
  /** What it certainly leaves and removes, in order. */
  readonly steps: readonly StateStep[];
}
