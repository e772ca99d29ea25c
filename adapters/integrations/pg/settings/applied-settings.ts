/**
 * Applies a client's carried settings to its reserved connection. Where the server session belongs to the connection,
 * they are set for the session, so that every statement behaves as with `pg`. Behind a transaction pooler they are set
 * for each transaction.
 *
 * @module
 */

import {
  keepsSession,
  type NativeOptions,
  type Reservation,
  type ReservedCall,
} from "../../../../src/entries/native-session.ts";
import {
  assignment,
  type SessionSettings,
  settingsOf,
} from "../../../../src/model/session-settings.ts";
import type { Plan } from "../../../../src/statement/statement-cache.ts";
import {
  type Assignment,
  type CarriedSettings,
  commandsOf,
  discardsAll,
  ExtendedScript,
  missingOn,
  setConfigText,
  type SettingCommand,
  type Settings,
  withCallers,
} from "./carried-settings.ts";
import { isHoldfastError, UsageError } from "../../../../src/errors.ts";
import type { RawRow } from "../../../../src/model/result.ts";
import type { BoundStatement, RunResult } from "../messages.ts";
import type { StatementEffects } from "../../../../src/statement/session/session-use.ts";
import { isBlockWhole, isConcurrentDdl } from "../../../../src/statement/partial-commits.ts";
import { tokenize } from "../../../../src/statement/lexer.ts";

/** The carried settings on a client's own connection. */
export class AppliedSettings {
  /** Whether a setting was set for the server session. */
  isOnSession = false;
  /** Whether `update` has failed, so that the settings of the server session are unknown. */
  hasFailed = false;
  /** Set if some of the carried settings have to be sent with each transaction. */
  local: PerTransaction | undefined;
  readonly #client: CarriedSettings;
  /** The client's settings at the last `update`. */
  #carried: Settings;
  /** The carried settings that the server session has. */
  #ofSession: Settings;

  constructor(client: CarriedSettings) {
    this.#client = client;
  }

  /** Called when the connection is gone, or has none of the carried settings. */
  clear(): void {
    this.isOnSession = this.hasFailed = false;
    this.#carried = this.#ofSession = this.local = undefined;
  }

  /** Called when the connection is reserved. */
  attach(reservation: Reservation): void {
    const { current } = this.#client;
    // No `update` is needed if the server already reports the carried values.
    if (!this.isOnSession && missingOn(reservation.connection, current) === undefined) {
      this.#carried = this.#ofSession = current;
    }
    reservation.setUp = () =>
      this.#callsFor(
        reservation,
        missingOn(reservation.connection, this.#ofSession)?.entries ?? [],
      );
  }

  /** Whether session state stays with the connection. Called outside a transaction. */
  async keepsSession(reservation: Reservation): Promise<boolean> {
    const { connection = this } = reservation;
    const { pooled } = this.#client;
    if (!pooled.has(connection) && await keepsSession(reservation)) return true;
    pooled.add(connection);
    return false;
  }

  /** Whether the text, sent as it is, may leave the server session with other settings than the carried ones. */
  mayBeChangedBy(plan: Plan): boolean {
    return this.#carried !== undefined && !this.local && commandsOf(plan)?.some(Boolean) === true &&
      !discardsAll(plan);
  }

  /** Called after a statement has succeeded. */
  note(plan: Plan): void {
    if (this.#carried === undefined || !discardsAll(plan)) return;
    this.#client.current =
      this.#carried =
      this.#ofSession =
      this.local =
        undefined;
  }

  /** Called when the client's latest change was evaluated for the server session. */
  async noteSet(reservation: Reservation, options: NativeOptions): Promise<void> {
    this.isOnSession = true;
    // Behind pgpool-II the evaluation has reached only one of the session's servers, so the values are set again.
    if (reservation.connection?.clearsByDiscard) {
      await this.update(reservation, true, { ...options, mayMove: false });
    }
    this.#carried = this.#ofSession = this.#client.current;
  }

  /** Whether `update` has nothing to do. */
  isCurrent(forSession: boolean): boolean {
    return this.#client.current?.key === this.#carried?.key && !(forSession && this.local);
  }

  /** Called outside a transaction. `forSession`: the settings are set for the server session where that is possible. */
  async update(
    reservation: Reservation,
    forSession: boolean,
    options: NativeOptions & { readonly mayMove: boolean },
  ): Promise<void> {
    const carried = this.#client.current;
    const missing = missingOn(reservation.connection, carried);
    this.#carried = carried;
    this.hasFailed = true;
    if (this.isOnSession || missing && forSession && await this.keepsSession(reservation)) {
      const calls = this.#callsFor(reservation, difference(this.#ofSession, carried));
      this.#ofSession = carried;
      this.local = undefined;
      const native = { ...options.native, protocol: "unnamed" } as const;
      for (const call of calls) await reservation.run({ ...options, ...call, native });
    } else {
      this.#ofSession = settingsOf(
        carried?.entries.filter((one) => !missing?.entries.includes(one)) ?? [],
      );
      this.local = missing && new PerTransaction(reservation, this.#client, missing);
    }
    this.hasFailed = false;
  }

  #callsFor({ connection }: Reservation, assignments: readonly Assignment[]): ReservedCall[] {
    if (assignments.length === 0) return [];
    this.isOnSession = true;
    // The statement is marked as a read, so that it is retried if the connection turns out to be dead.
    const how = { native: { protocol: "unnamed" }, intent: "read" } as const;
    // pgpool-II sends a SET to all servers of the session, but a query to only one.
    if (connection?.clearsByDiscard) {
      return assignments.map((one) => ({ ...how, text: `set ${assignment(...one)}`, params: [] }));
    }
    return [{ ...how, text: setConfigText(assignments, false), params: assignments.flat() }];
  }
}

/** The assignments that turn `from` into `to`. The role is reset first and set last, so the login role makes the others. */
function difference(from: Settings, to: Settings): Assignment[] {
  const before = new Map(from?.entries);
  const after = new Map(to?.entries);
  const removed = [...before.keys()].filter((name) => name === "role" || !after.has(name));
  return [
    ...removed.reverse().map((name) => [name, null] as const),
    ...[...after].filter(([name, value]) => name === "role" || before.get(name) !== value),
  ];
}

/** Runs the client's statement, or another one in its place, on the reserved connection. */
export type Send = (bound: BoundStatement, settings: Settings) => Promise<RunResult>;

/**
 * Applies carried settings to each transaction of a reserved connection. The connector sets them at a transaction's first
 * statement. This class handles the other cases: queries that span several transactions, and resets of a setting.
 */
export class PerTransaction {
  /** Whether the connector has closed the connection, so that no other client of the pooler gets the settings. */
  hasClosed = false;
  readonly #reservation: Reservation;
  readonly #client: CarriedSettings;
  readonly #missing: SessionSettings;
  readonly #first: Settings;
  #state: TransactionSettings;
  /**
   * Set in a transaction that a script or AND CHAIN began, which the connector does not notice. The value says whether
   * that transaction has the settings.
   */
  #unnoticed: "applied" | "missing" | undefined;

  constructor(reservation: Reservation, client: CarriedSettings, missing: SessionSettings) {
    this.#reservation = reservation;
    this.#client = client;
    this.#missing = missing;
    this.#first = client.current;
    this.#state = beginWith(this.#first);
  }

  /** Rejects with a `UsageError` if the settings would not have the right effect. */
  async run(plan: Plan, bound: BoundStatement, callers: Settings, send: Send): Promise<RunResult> {
    const { control, classification: { statements } } = plan;
    const { transactionState } = this.#reservation;
    const isIdle = transactionState === "idle";
    if (isIdle) {
      this.#unnoticed = undefined;
      this.#state = beginWith(this.#state.committed);
      const running = this.#runIfBlockMatters(plan, bound, callers, send);
      if (running !== undefined) return await running;
    }
    let settings = withCallers(this.#missingOf(this.#state.committed), callers);
    const onlyEnds = control?.endsOther === true && statements === 1;
    if (this.#unnoticed === "missing" && transactionState === "open" && !onlyEnds) {
      for (const one of settings?.entries ?? []) {
        await send(unbound(`set local ${assignment(...one)}`), undefined);
      }
      this.#unnoticed = "applied";
    }
    if (settings) settings = this.#forConnector(settings, plan, isIdle);
    // If the caller's holdfast session has settings, the reservation refuses SQL that crosses a transaction boundary.
    const mayCross = !callers && control?.movesBoundary === true;
    const script = mayCross && statements > 1 ? new ExtendedScript(plan.text) : undefined;
    const next = this.#follow(plan, script);
    let outcome: RunResult;
    if (script !== undefined) {
      // Settings are applied with a transaction's first statement, so send a harmless one in case there was none yet.
      if (transactionState === "open" && !this.#unnoticed) {
        await send(unbound("show role"), settings);
      }
      outcome = await this.#runScript(script, bound, send);
    } else if (mayCross && onlyEnds && control.leavesOpen) {
      outcome = await send(bound, undefined);
      this.#unnoticed = "missing";
    } else outcome = await send(bound, settings);
    const before = this.#state.committed;
    this.#state = this.#reservation.transactionState === "idle" ? beginWith(next.current) : next;
    if (this.#state.committed !== before) await this.#commitResets();
    return outcome;
  }

  /** Outside a transaction, starts a statement that would behave differently in a block. `undefined` for any other. */
  #runIfBlockMatters(
    plan: Plan,
    bound: BoundStatement,
    callers: Settings,
    send: Send,
  ): Promise<RunResult> | undefined {
    if (discardsAll(plan)) return send(bound, callers);
    if (callers) return undefined;
    if (differsInBlock(plan)) return this.#runOutsideBlock(plan, bound, send);
    // SAVEPOINT and the like fail outside a transaction, so they need no settings.
    const onlyFails = plan.control?.needsOther && plan.classification.statements === 1;
    return onlyFails ? send(bound, undefined) : undefined;
  }

  /** Adds the flags that tell the connector whether and how to apply the settings. */
  #forConnector(settings: SessionSettings, plan: Plan, isIdle: boolean): SessionSettings {
    if (this.#unnoticed) return { ...settings, isApplied: true };
    if (isIdle || READS_OR_WRITES.test(plan.classification.queryType)) return settings;
    // LOCK and SET TRANSACTION have to precede the transaction's snapshot.
    return { ...settings, takesNoSnapshot: true };
  }

  async #runScript(script: ExtendedScript, bound: BoundStatement, send: Send): Promise<RunResult> {
    const isAmbiguous = bound.text.includes("\\'") &&
      this.#reservation.connection?.reported?.("standard_conforming_strings") === "off";
    if (isAmbiguous) throw this.#refusal("Nothing was sent: write a quote in a string as ''");
    this.#client.script = script;
    this.#unnoticed = "applied";
    const outcome = await send({ ...bound, text: script.text, receiver: undefined }, undefined);
    return "rows" in outcome ? outcome : script.originalResults(outcome);
  }

  /** Returns the state after the text has succeeded. Adds the settings to each transaction that `script` begins. */
  #follow(plan: Plan, script: ExtendedScript | undefined): TransactionSettings {
    const { effects = [], text, control } = plan;
    const { transactionState } = this.#reservation;
    const commands = commandsOf(plan);
    let state = this.#state;
    let hasSettings = transactionState !== "idle";
    for (const [at, statement] of effects.entries()) {
      const { verb, start, end, changes } = statement, command = commands?.[at];
      const isLast = at === effects.length - 1;
      if (changes[0]?.kind === "end") hasSettings = false;
      else if (!hasSettings && verb !== "begin" && verb !== "start") {
        script?.add(start, this.#missingOf(state.current));
        hasSettings = true;
      }
      script?.keep();
      const next = command
        ? afterReset(state, command.names)
        : afterControl(state, statement, text, at === 0 && transactionState === "failed");
      if (next !== state) this.#refuseUntrackable(command, isLast);
      state = next;
      if (isLast && !hasSettings && control?.leavesOpen) {
        script?.add(end, this.#missingOf(state.current));
      }
    }
    return state;
  }

  /** Called for a statement that changes the carried settings. Throws if their new values could not be known. */
  #refuseUntrackable(command: SettingCommand | undefined, isLast: boolean): void {
    if (command?.resets === false && !/\brole\s+none$/i.test(command.local)) {
      throw this.#refusal(
        "Nothing was sent: change them by a SET of its own outside a transaction, or use set local",
      );
    }
    // If a later statement of the script failed, it would be unknown whether this statement had run.
    if (!command && !isLast) {
      throw this.#refusal(
        "Nothing was sent: after a RESET of one, send COMMIT, ROLLBACK and savepoint statements by themselves",
      );
    }
  }

  async #runOutsideBlock(plan: Plan, bound: BoundStatement, send: Send): Promise<RunResult> {
    const missing = this.#missing;
    const { connection } = this.#reservation;
    if (connection?.holdsSession === true) {
      const settings = { ...missing, spansTransactions: true };
      return await send({ ...bound, protocol: "unnamed" }, settings).finally(() => {
        this.hasClosed = !connection.usable;
      });
    }
    const needed = missing.entries.filter(([name]) => affects(name, plan));
    if (needed.length === 0) return await send(bound, undefined);
    return await send(bound, missing).catch((cause: unknown) => {
      if (!isHoldfastError(cause) || !/^(?:25001|2D000)$/.test(cause.sqlState ?? "")) throw cause;
      throw this.#refusal(
        "This statement cannot run in one, and was rolled back: use a direct connection, " +
          "or set them for the role (alter role … set) instead of the client",
        needed,
        { cause },
      );
    });
  }

  /**
   * Removes the committed RESETs from the carried settings. A custom setting still exists after its reset, but may not
   * exist in another server session, so its default value is carried instead.
   */
  async #commitResets(): Promise<void> {
    const values = new Map(this.#state.committed?.entries);
    for (const [name] of this.#client.current?.entries ?? []) {
      if (values.has(name) || !name.includes(".")) continue;
      const result = await this.#reservation.run<RawRow>({
        text: "select pg_catalog.current_setting($1, true)",
        params: [name],
        native: { protocol: "unnamed" },
      }).catch(() => undefined);
      if (result !== undefined) values.set(name, result.rows[0]?.[0] ?? "");
    }
    this.#client.current = settingsOf(values);
  }

  #missingOf(carried: Settings): Settings {
    if (carried === this.#first) return this.#missing;
    const kept = new Map(carried?.entries);
    return settingsOf(this.#missing.entries.filter(([name]) => kept.has(name)));
  }

  #refusal(remedy: string, entries = this.#missing.entries, facts = {}): UsageError {
    const names = entries.map(([name]) => name).join(", ");
    return new UsageError(
      `Behind a pooler in transaction mode, this client's settings (${names}) are set for each transaction. ${remedy}`,
      facts,
    );
  }
}

function unbound(text: string): BoundStatement {
  return { text, values: [], protocol: "unnamed" };
}

/** A client's settings at one point of a transaction. A RESET lasts only if the transaction commits. */
interface TransactionSettings {
  readonly committed: Settings;
  readonly current: Settings;
  /** The savepoints made after the first RESET. Earlier savepoints have the `committed` settings. */
  readonly savepoints: readonly (readonly [name: string, settings: Settings])[];
}

function beginWith(committed: Settings): TransactionSettings {
  return { committed, current: committed, savepoints: [] };
}

function afterReset(before: TransactionSettings, names: readonly unknown[]): TransactionSettings {
  const { entries = [] } = before.current ?? {};
  const kept = entries.filter(([name]) =>
    !names.includes(name) && (name === "role" || !names.includes("all"))
  );
  return kept.length === entries.length ? before : { ...before, current: settingsOf(kept) };
}

/** The settings after a statement of `text` that ends the transaction or concerns a savepoint; else `before` itself. */
function afterControl(
  before: TransactionSettings,
  { verb, start, end, changes: [change] }: StatementEffects,
  text: string,
  hasFailed: boolean,
): TransactionSettings {
  const { committed, current, savepoints } = before;
  if (current === committed) return before;
  if (change?.kind === "end") {
    return beginWith(hasFailed || verb === "rollback" || verb === "abort" ? committed : current);
  }
  if (verb !== "savepoint" && verb !== "release" && change?.kind !== "rollback to") return before;
  const [word = "", quoted] = /"((?:[^"]|"")+)"$|[^\s"/]+$/.exec(text.slice(start, end)) ?? [];
  const name = quoted ?? word.toLowerCase();
  if (verb === "savepoint") return { ...before, savepoints: [...savepoints, [name, current]] };
  const at = savepoints.findLastIndex(([other]) => other === name);
  if (verb === "release") return { ...before, savepoints: savepoints.slice(0, Math.max(0, at)) };
  return at < 0
    ? beginWith(committed)
    : { committed, current: savepoints[at]?.[1], savepoints: savepoints.slice(0, at + 1) };
}

/** The first two words of the statements that PostgreSQL refuses in a block, and of those that need one. */
const PREVENTED =
  /^(?:vacuum|cluster|reindex|repack)\b|^(?:create|alter|drop) (?:database|tablespace|subscription|system)$|^(?:commit|rollback) prepared$/;
const REQUIRED = /^(?:lock|declare|set local|set constraints)\b/;
/** A cheap first test, so that SQL without any of these words is not tokenized. */
const KEYWORD =
  /\b(?:vacuum|cluster|reindex|repack|database|tablespace|subscription|system|prepared|lock|declare|set)\b/i;
const READS_OR_WRITES = /^(?:select|insert|update|delete)$/;
const WITHOUT_EFFECT =
  /^(?:client_min_messages|application_name|idle_in_transaction_session_timeout|jit\w*)$/;
const FORMATS = /^(?:timezone|datestyle|intervalstyle|extra_float_digits|bytea_output)$/;

/** Whether the statement behaves differently in a transaction block. */
function differsInBlock({ text, classification: { statements, queryType } }: Plan): boolean {
  if (statements !== 1) return false;
  if (queryType === "procedure") return !isBlockWhole(text);
  if (READS_OR_WRITES.test(queryType)) return false;
  if (isConcurrentDdl(text)) return true;
  if (!KEYWORD.test(text)) return false;
  const words = tokenize(text, "postgres").tokens.slice(0, 2).map((one) => one.text).join(" ");
  return PREVENTED.test(words) || REQUIRED.test(words);
}

/**
 * Whether a setting can affect a statement that `differsInBlock`. Formats matter only to procedures and to literals,
 * because index expressions are otherwise immutable.
 */
function affects(name: string, { text, classification }: Plan): boolean {
  if (FORMATS.test(name)) return classification.queryType === "procedure" || /['$]/.test(text);
  return !WITHOUT_EFFECT.test(name);
}
