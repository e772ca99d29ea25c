/**
 * Carried settings: the values that a `pg` client has set with SET or `set_config()`. They are applied on every
 * connection that runs its statements, so that a SET does not pin the client to one connection.
 *
 * A statement that only changes settings is evaluated: it is sent in its transaction-local form, the server checks it and
 * returns the resulting values, and nothing stays on the connection. If the client keeps its server session anyway
 * (`onSession`), the statement is sent unchanged.
 *
 * @module
 */

import { type HoldfastError, isHoldfastError } from "../../../../src/errors.ts";
import type { RawRow, Result } from "../../../../src/model/result.ts";
import {
  assignment,
  isWithinLimits,
  type SessionSettings,
  settingsOf,
} from "../../../../src/model/session-settings.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { type BoundStatement, commandResult, type RawStatementResult } from "../messages.ts";
import type { StatementEffects } from "../../../../src/statement/session/session-use.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";

/** The setting names that can be carried: they need no escaping, and the server does not truncate them. */
const NAME = /^[a-z_]\w{0,62}(?:\.[a-z_]\w{0,62})*$/i;
/** Settings that take effect outside a transaction's statements, or cannot be set again with the same result. */
const NOT_CARRIED =
  /^(?:(?:default_)?transaction_\w+|(?:log|tcp)_\w+|\w+_preload_libraries|idle_session_timeout|client_connection_check_interval|session_authorization|temp_buffers|seed|all)$/;
/** Settings that are carried only with these values, which holdfast assumes when it parses SQL and decodes results. */
const ONLY_VALUES: ReadonlyMap<string, string> = new Map([
  ["client_encoding", "UTF8"],
  ["standard_conforming_strings", "on"],
]);

export type Settings = SessionSettings | undefined;

/** Runs a statement that leaves no state with the given settings, and resolves to its last result. */
export type Evaluate = (bound: BoundStatement, settings: Settings) => Promise<Result<RawRow>>;

/** The carried settings of one client. */
export class CarriedSettings {
  current: Settings;
  /** Whether the settings had to be sent with the last statement, on a connection that could have kept them. */
  wereSent = false;
  /** The connections that may lead through a transaction pooler. An inconclusive test is too slow to repeat. */
  readonly pooled: WeakSet<object> = new WeakSet();
  /** The running query, if settings were added to its text. */
  script: ExtendedScript | undefined;

  /** Returns the settings that have to be sent with a statement on an unreserved connection. */
  toSendOn(connection: Connection): Settings {
    const missing = missingOn(connection, this.current);
    this.wereSent = missing !== undefined && connection.processId !== undefined;
    return missing;
  }

  /**
   * Evaluates the `commands` of `bound`, records the new values, and resolves to the results that `bound` would have had.
   * Resolves to `undefined` if the settings cannot be carried. In that case, and after an error, `current` is unchanged.
   */
  async change(
    commands: readonly SettingCommand[],
    bound: BoundStatement,
    { callers, onSession }: { callers: Settings; onSession: boolean },
    evaluate: Evaluate,
  ): Promise<Result<RawRow> | RawStatementResult[] | undefined> {
    const onlyResets = commands.every(({ resets }) => resets);
    if (this.current === undefined && onlyResets) return undefined;
    const values = new Map(this.current?.entries);
    const changes = changesOf(commands, bound, [...values.keys()]);
    if (changes === undefined) return undefined;
    // A value that is no longer valid, such as a dropped role, must not fail its own reset.
    for (const { name } of onlyResets ? changes : []) values.delete(name);
    const query = commands.find(({ tag }) => tag === "SELECT");
    const result = await evaluate(
      evaluationOf(bound, query, changes, onSession),
      withCallers(settingsOf(values), callers),
    );
    const row = result.rows[0] ?? [];
    if (!canCarry(row, changes)) return undefined;
    const dependsOnRole = applyChanges(values, changes, row, callers);
    const next = settingsOf(values);
    if (next !== undefined && !isWithinLimits(next)) return undefined;
    // The role is applied last, so the login's own role must be allowed to set the others.
    if (dependsOnRole && !await canApply(next, evaluate)) return undefined;
    this.current = next;
    return query ? result : commands.map(({ tag }) => commandResult(tag));
  }
}

interface Change extends Pick<SettingCommand, "resets" | "local"> {
  readonly name: string;
}

function changesOf(
  commands: readonly SettingCommand[],
  { values, protocol }: BoundStatement,
  carried: readonly string[],
): Change[] | undefined {
  const isAlone = commands.length === 1;
  if (!isAlone && protocol !== "simple") return undefined;
  const changes: Change[] = [];
  for (const { tag, names, resets, local } of commands) {
    if (tag === "SELECT" ? !isAlone : values.length > 0) return undefined;
    const isAll = isAlone && tag === "RESET" && names[0] === "all";
    for (const given of isAll ? carried.filter((name) => name !== "role") : names) {
      const name = typeof given === "number" ? values[given] : given;
      if (typeof name !== "string" || !NAME.test(name) || NOT_CARRIED.test(name.toLowerCase())) {
        return undefined;
      }
      changes.push({ name: name.toLowerCase(), resets, local });
    }
  }
  return changes;
}

/** The statement that makes the changes and returns the new values. `query` is set if `bound` calls `set_config()`. */
function evaluationOf(
  bound: BoundStatement,
  query: SettingCommand | undefined,
  changes: readonly Change[],
  onSession: boolean,
): BoundStatement {
  if (query) return { ...bound, text: onSession ? bound.text : query.local, protocol: "unnamed" };
  return scriptOf(changes, onSession ? `${bound.text}\n; ` : undefined);
}

/** Whether the evaluation has returned a value for each change, and each value may be carried. */
function canCarry(row: RawRow, changes: readonly Change[]): boolean {
  return row.length === changes.length && changes.every(({ name }, at) => {
    const value = row[at];
    return typeof value === "string" && value === (ONLY_VALUES.get(name) ?? value);
  });
}

/** Writes the evaluated `row` into `values`. Returns whether a setting was changed while a role was set. */
function applyChanges(
  values: Map<string, string>,
  changes: readonly Change[],
  row: RawRow,
  callers: Settings,
): boolean {
  const hasRole = callers?.entries.at(-1)?.[0] === "role";
  let dependsOnRole = false;
  for (const [at, { name, resets }] of changes.entries()) {
    dependsOnRole ||= (hasRole || values.has("role")) && name !== "role" && !resets;
    // A custom setting still exists after its reset, but may not exist on another connection. So its default is carried.
    if (resets && !name.includes(".")) values.delete(name);
    else values.set(name, row[at] as string); // checked by `canCarry`
  }
  return dependsOnRole;
}

/**
 * Builds a script that sets the values and reads them back. SET LOCAL works because a script is one transaction. Reading
 * through `set_config()` also tests that the role may call that function, which later applies the values.
 */
function scriptOf(changes: readonly Change[], original?: string): BoundStatement {
  const sets = changes.map(({ name, resets, local }) =>
    resets ? `set local ${assignment(name, null)}; ` : `${local}; `
  );
  const reads = changes.map(({ name }) =>
    `pg_catalog.set_config('${name}', pg_catalog.current_setting('${name}'), true)`
  );
  return {
    text: `${original ?? sets.join("")}select ${reads.join(", ")}`,
    values: [],
    protocol: "simple",
  };
}

/** `null` restores the default. */
export type Assignment = readonly [name: string, value: string | null];

/** A query that makes the assignments. Its parameters are `assignments.flat()`. */
export function setConfigText(assignments: readonly Assignment[], isLocal: boolean): string {
  const calls = assignments.map((_, at) =>
    `pg_catalog.set_config($${2 * at + 1}, $${2 * at + 2}, ${isLocal})`
  );
  return `select ${calls.join(", ")}`;
}

function canApply(settings: Settings, evaluate: Evaluate): Promise<boolean> {
  const entries: Assignment[] = [["role", null], ...settings?.entries ?? []];
  const text = setConfigText(entries, true);
  return evaluate({ text, values: entries.flat(), protocol: "unnamed" }, undefined)
    .then(() => true, (error: unknown) => isRejection(error) ? false : Promise.reject(error));
}

/** Whether the error is about the statement, not about the connection or the caller's limits. */
export function isRejection(error: unknown): error is HoldfastError {
  return isHoldfastError(error) &&
    (error.kind === "statement" || error.sqlState === "57014" || error.code === "USAGE");
}

/**
 * Whether the server has refused a setting's name or value, or the right to set it. Other errors may come from the
 * rewritten statement, and not from the application's.
 */
export function isAboutSetting({ sqlState = "", routine = "" }: HoldfastError): boolean {
  return /^(?:22|42704|55P02)/.test(sqlState) ||
    /^(?:set_config_|call_\w+_check_hook)/.test(routine);
}

/** The settings without those that the server has reported with the same value. */
export function missingOn(connection: Connection | undefined, settings: Settings): Settings {
  const missing = settings?.entries.filter(([name, value]) =>
    connection?.reported?.(name) !== value
  );
  if (!missing?.length) return undefined;
  return missing.length === settings?.entries.length ? settings : settingsOf(missing);
}

/** Adds the settings of the caller's holdfast session, which take precedence. */
export function withCallers(carried: Settings, callers: Settings): Settings {
  return carried && callers
    ? settingsOf(new Map([...carried.entries, ...callers.entries]))
    : carried ?? callers;
}

/** A statement whose only effect is to change settings. */
export interface SettingCommand {
  /** `SELECT`: a list of `set_config()` calls. `DISCARD`: DISCARD ALL. */
  readonly tag: "SET" | "RESET" | "SELECT" | "DISCARD";
  /** The name of each setting, or the index of the parameter that holds it. `all` stands for all settings. */
  readonly names: readonly (string | number)[];
  /** Whether it restores the default. */
  readonly resets: boolean;
  /** The statement with its effect limited to the transaction. Empty if it `resets`. */
  readonly local: string;
}

/** For each statement, its command; `undefined` if it does something else, or more. */
export function commandsOf(
  { text, effects }: Plan,
): readonly (SettingCommand | undefined)[] | undefined {
  return effects?.map((statement) => commandOf(statement, text));
}

/** Whether the text is a DISCARD ALL. */
export function discardsAll(plan: Plan): boolean {
  return plan.effects?.length === 1 && plan.effects[0]?.changes[0]?.kind === "discard";
}

function commandOf(
  { verb, end, changes, leavesState }: StatementEffects,
  text: string,
): SettingCommand | undefined {
  if (leavesState === undefined) return undefined;
  const names: (string | number)[] = [];
  let local = "";
  for (const change of changes) {
    if (change.kind === "discard") return { tag: "DISCARD", names: ["all"], resets: true, local };
    if (change.kind !== "set") return undefined;
    const { name, scopeAt } = change, resets = change.value === null;
    if (name === undefined || scopeAt === undefined) return undefined;
    // A change of the user also ends a SET ROLE.
    names.push(name, ...name === "session_authorization" ? ["role"] : []);
    if (verb !== "select") {
      if (!resets) local = `set local ${text.slice(scopeAt, end)}`;
      return { tag: verb === "set" ? "SET" : "RESET", names, resets, local };
    }
    // `true ` has the length of the `false` that it replaces, so error positions are the same in both texts.
    local += `${text.slice(local.length, scopeAt)}true `;
  }
  return local
    ? { tag: "SELECT", names, resets: false, local: local + text.slice(local.length) }
    : undefined;
}

/** Adds SET LOCAL statements to a script, from first to last, and takes them out of its results and error positions. */
export class ExtendedScript {
  readonly #source: string;
  #head = "";
  /** How much of the source is in `#head`. */
  #copied = 0;
  /** For each statement, whether it is the application's. */
  readonly #isOriginal: boolean[] = [];
  /** The start and the end of each addition. */
  readonly #added: (readonly [number, number])[] = [];

  constructor(source: string) {
    this.#source = source;
  }

  get text(): string {
    return this.#head + this.#source.slice(this.#copied);
  }

  /** Records that the next result belongs to a statement of the application. */
  keep(): void {
    this.#isOriginal.push(true);
  }

  /** `at` is the start or the end of a statement of the source. */
  add(at: number, settings: SessionSettings | undefined): void {
    if (settings === undefined) return;
    const sets = settings.entries.map((one) => `set local ${assignment(...one)}; `);
    this.#head += this.#source.slice(this.#copied, at);
    const start = this.#head.length;
    this.#head += `; ${sets.join("")}`;
    this.#copied = at;
    this.#added.push([start, this.#head.length]);
    this.#isOriginal.push(...sets.map(() => false));
  }

  originalResults<R>(results: readonly R[]): R[] {
    return results.filter((_, at) => this.#isOriginal[at] !== false);
  }

  /** Maps an error position back to the application's text. The server counts characters, from 1. */
  originalPosition(position: number): number {
    const before = Array.from(this.text).slice(0, position - 1).join("");
    return this.#added.reduce(
      (left, range) => left - Array.from(before.slice(...range)).length,
      position,
    );
  }
}
