/**
 * Sends the statements of a client whose settings are set for each transaction, as behind a transaction pooler. The
 * connector sets them at a transaction's first statement. This module handles the queries for which that is not enough:
 * those that span several transactions, and those that reset a setting.
 *
 * @module
 */

import type { Reservation } from "../../../src/entries/native-session.ts";
import { isHoldfastError, UsageError } from "../../../src/errors.ts";
import type { RawRow } from "../../../src/model/result.ts";
import {
  assignment,
  type SessionSettings,
  settingsOf,
} from "../../../src/model/session-settings.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import type { BoundStatement, RunResult } from "../messages.ts";
import { type CarriedSettings, withCallers } from "./carried-settings.ts";
import { commandsOf, discardsAll } from "./commands.ts";
import { ExtendedScript } from "./extended-script.ts";
import type { StatementEffects } from "../../../src/statement/session/session-use.ts";
import { isBlockWhole, isConcurrentDdl } from "../../../src/statement/partial-commits.ts";
import { tokenize } from "../../../src/statement/lexer.ts";

type Settings = SessionSettings | undefined;

/** Runs the client's statement, or another one in its place, on the reserved connection. */
export type Send = (bound: BoundStatement, settings: Settings) => Promise<RunResult>;

/** The carried settings that one reserved connection lacks. */
export class PerTransaction {
  /** Whether the connector has closed the connection, so that no other client of the pooler gets the settings. */
  hasClosed = false;
  readonly #reservation: Reservation;
  readonly #client: CarriedSettings;
  readonly #missing: SessionSettings;
  readonly #first: Settings;
  #state: TransactionSettings;
  /** The connector does not notice a transaction that a script or AND CHAIN begins. Whether that has the settings. */
  #unnoticed: "applied" | "missing" | undefined;

  constructor(reservation: Reservation, client: CarriedSettings, missing: SessionSettings) {
    this.#reservation = reservation;
    this.#client = client;
    this.#missing = missing;
    this.#state = beginWith(this.#first = client.current);
  }

  /** Rejects with a `UsageError` if the settings would not have the right effect. */
  async run(plan: Plan, bound: BoundStatement, callers: Settings, send: Send): Promise<RunResult> {
    const { control, classification: { statements, queryType } } = plan;
    const { transactionState } = this.#reservation;
    const isIdle = transactionState === "idle";
    if (isIdle) {
      this.#unnoticed = undefined;
      this.#state = beginWith(this.#state.committed);
      if (discardsAll(plan)) return await send(bound, callers);
      if (!callers && differsInBlock(plan)) return await this.#runOutsideBlock(plan, bound, send);
      // SAVEPOINT and the like only fail here.
      if (control?.needsOther && statements === 1 && !callers) return await send(bound, undefined);
    }
    let settings = withCallers(this.#missingOf(this.#state.committed), callers);
    const onlyEnds = control?.endsOther === true && statements === 1;
    if (this.#unnoticed === "missing" && transactionState === "open" && !onlyEnds) {
      for (const one of settings?.entries ?? []) {
        await send(unbound(`set local ${assignment(...one)}`), undefined);
      }
      this.#unnoticed = "applied";
    }
    if (settings && this.#unnoticed) settings = { ...settings, isApplied: true };
    // LOCK and SET TRANSACTION have to precede the transaction's snapshot.
    else if (settings && !isIdle && !/^(?:select|insert|update|delete)$/.test(queryType)) {
      settings = { ...settings, takesNoSnapshot: true };
    }
    // With a holdfast session's settings, the core refuses such a text.
    const mayCross = !callers && control?.movesBoundary === true;
    const script = mayCross && statements > 1 ? new ExtendedScript(plan.text) : undefined;
    const next = this.#follow(plan, script);
    let outcome: RunResult;
    if (script !== undefined) {
      // The open transaction may have had no statement yet, and so no settings.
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
      if (next !== state && command?.resets === false && !/\brole\s+none$/i.test(command.local)) {
        throw this.#refusal(
          "Nothing was sent: change them by a SET of its own outside a transaction, or use set local",
        );
      }
      // An error would not show whether the script has come this far.
      if (next !== state && !command && !isLast) {
        throw this.#refusal(
          "Nothing was sent: after a RESET of one, send COMMIT, ROLLBACK and savepoint statements by themselves",
        );
      }
      state = next;
      if (isLast && !hasSettings && control?.leavesOpen) {
        script?.add(end, this.#missingOf(state.current));
      }
    }
    return state;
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

  /** After its reset a custom setting still exists, which it may not on another server session. So its default is carried. */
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

/** A client's settings at one point of a transaction. Its RESETs last only if it commits. */
interface TransactionSettings {
  readonly committed: Settings;
  readonly current: Settings;
  /** Only those after the first RESET. Any other has the `committed` settings. */
  readonly savepoints: readonly (readonly [name: string, settings: Settings])[];
}

function beginWith(committed: Settings): TransactionSettings {
  return { committed, current: committed, savepoints: [] };
}

function afterReset(
  before: TransactionSettings,
  names: readonly unknown[],
): TransactionSettings {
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
/** Spares other texts the lexer. */
const KEYWORD =
  /\b(?:vacuum|cluster|reindex|repack|database|tablespace|subscription|system|prepared|lock|declare|set)\b/i;
const WITHOUT_EFFECT =
  /^(?:client_min_messages|application_name|idle_in_transaction_session_timeout|jit\w*)$/;
const FORMATS = /^(?:timezone|datestyle|intervalstyle|extra_float_digits|bytea_output)$/;

/** Whether the statement behaves differently in a transaction block. */
function differsInBlock({ text, classification: { statements, queryType } }: Plan): boolean {
  if (statements !== 1) return false;
  if (queryType === "procedure") return !isBlockWhole(text);
  if (/^(?:select|insert|update|delete)$/.test(queryType)) return false;
  if (isConcurrentDdl(text)) return true;
  if (!KEYWORD.test(text)) return false;
  const words = tokenize(text, "postgres").tokens.slice(0, 2).map((one) => one.text).join(" ");
  return PREVENTED.test(words) || REQUIRED.test(words);
}

/** Whether a setting can change what such a statement does. Index expressions are immutable, but for their literals. */
function affects(name: string, { text, classification }: Plan): boolean {
  if (FORMATS.test(name)) return classification.queryType === "procedure" || /['$]/.test(text);
  return !WITHOUT_EFFECT.test(name);
}
