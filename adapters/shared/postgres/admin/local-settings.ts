/**
 * Applies a session's role and settings until the transaction ends, like SET LOCAL.
 *
 * @module
 */

import {
  assignment,
  OTHER_SETTINGS,
  type SessionSettings,
} from "../../../../src/model/session-settings.ts";
import type { Answer } from "../../../../src/model/result.ts";
import type { RunOptions } from "../../../../src/ports/connector.ts";
import { clientFailure } from "../protocol/failure.ts";
import type { TransactingConnection } from "./transaction-blocks.ts";
import type { Refusals } from "./refusals.ts";

/** The settings whose reports hold behind a pooler too. Of `in_hot_standby` only the presence does. */
export const TRACKED: RegExp =
  /^(?:timezone|datestyle|(?:server|client)_encoding|server_version|standard_conforming_strings|in_hot_standby)$/i;

/** A write for a proxy that goes by the first word or by the syntax tree. It locks nothing, and runs on a standby. */
export const LIKE_A_WRITE = "(select now() for update)";

/**
 * Builds the query that applies the settings: `select 1 where set_config(…) is null or …`. Each condition is false,
 * because `set_config` never returns NULL. The `or` therefore evaluates every call in order, and the query returns no
 * row.
 */
export function settingsQuery(
  { entries }: SessionSettings,
): { readonly text: string; readonly params: readonly string[] } {
  const params: string[] = [];
  const calls = entries.map(([name, value]) =>
    `pg_catalog.set_config($${params.push(name)}, $${params.push(value)}, true) is null`
  );
  return { text: `select 1 where ${calls.join(" or ")}`, params };
}

/**
 * The same as SET LOCAL commands, for a proxy that routes each statement by itself. It sends these to every server of
 * the transaction, but a query to only one.
 */
export function setLocalCommands({ entries }: SessionSettings): ReturnType<typeof settingsQuery>[] {
  return entries.map(([name, value]) => ({
    text: `set local ${assignment(name, value)}`,
    params: [],
  }));
}

/**
 * Applies session settings on a connection that sends one statement at a time. Every statement of the connection,
 * internal queries included, must go through `run`.
 */
export class LocalSettings {
  readonly #connection: TransactingConnection;
  readonly #refusals: Refusals | undefined;
  /** The key of the settings that are applied in the open transaction. */
  #applied: string | undefined;

  constructor(connection: TransactingConnection, refusals?: Refusals) {
    this.#refusals = refusals;
    this.#connection = connection;
  }

  /**
   * Calls `send` with `options.settings`, if any, in effect. Outside a transaction, a statement with settings is
   * wrapped in a transaction.
   */
  run(options: RunOptions, send: (options: RunOptions) => Promise<Answer>): Promise<Answer> {
    if (!this.#connection.isInTransaction()) this.#applied = undefined;
    const { settings, readOnly = false } = options;
    if (settings === undefined) return send(options);
    // `mayStay: false` prevents the connection from caching the prepared statement. Parameter types are resolved when a
    // statement is prepared, and could be wrong for a later caller with a different `search_path`.
    const own = (): Promise<Answer> => send({ ...options, readOnly: false, mayStay: false });
    return this.#connection.isInTransaction()
      ? this.#apply(settings).then(own)
      : this.#inBlock(settings, readOnly, own);
  }

  async #apply(settings: SessionSettings): Promise<void> {
    if (settings.isApplied || this.#applied === settings.key) return;
    if (this.#applied !== undefined) {
      throw clientFailure(OTHER_SETTINGS, "OTHER_SETTINGS", "sent", "usable");
    }
    const commands = this.#refusals?.splitsPipelines
      ? [...setLocalCommands(settings), { text: LIKE_A_WRITE, params: [] }]
      : settings.takesNoSnapshot
      ? setLocalCommands(settings)
      : [settingsQuery(settings)];
    for (const { text, params } of commands) await this.#connection.runQuery(text, false, params);
    this.#applied = settings.key;
  }

  async #inBlock(
    settings: SessionSettings,
    readOnly: boolean,
    send: () => Promise<Answer>,
  ): Promise<Answer> {
    const { runQuery, destroy, isInTransaction } = this.#connection;
    await runQuery(readOnly ? "begin read only" : "begin", false);
    try {
      await this.#apply(settings);
      const answer = await send();
      const { warning } = await runQuery(readOnly ? "rollback" : "commit", false);
      return warning === undefined ? answer : { ...answer, warning };
    } catch (error) {
      if (isInTransaction()) await runQuery("rollback", false).catch(destroy);
      throw error;
    }
  }
}
