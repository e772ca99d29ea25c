/**
 * A session's role and settings on the server: the query that sets them until the transaction ends, and its use on a
 * connection that sends one statement at a time.
 *
 * @module
 */

import { OTHER_SETTINGS, type SessionSettings } from "../../../src/model/session-settings.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { RunOptions } from "../../../src/ports.ts";
import { clientFailure } from "../protocol/failure.ts";
import type { TransactingConnection } from "./transaction-blocks.ts";

/** It returns no row: `set_config` never returns NULL, so the server makes every call, in their order. */
export function settingsQuery(
  { entries }: SessionSettings,
): { readonly text: string; readonly params: readonly string[] } {
  const params: string[] = [];
  const calls = entries.map(([name, value]) =>
    `pg_catalog.set_config($${params.push(name)}, $${params.push(value)}, true) is null`
  );
  return { text: `select 1 where ${calls.join(" or ")}`, params };
}

/** One connection's. Every statement of the connection has to pass it, those of `ask` too. */
export class LocalSettings {
  readonly #connection: TransactingConnection;
  /** The key of those that the open transaction has. */
  #applied: string | undefined;

  constructor(connection: TransactingConnection) {
    this.#connection = connection;
  }

  /** Sends a statement under the settings of its options, if it has any. */
  run(options: RunOptions, send: (options: RunOptions) => Promise<Answer>): Promise<Answer> {
    if (!this.#connection.isInTransaction()) this.#applied = undefined;
    const { settings, readOnly = false } = options;
    if (settings === undefined) return send(options);
    // The types of a prepared statement would be those of another `search_path`.
    const own = (): Promise<Answer> => send({ ...options, readOnly: false, mayStay: false });
    return this.#connection.isInTransaction()
      ? this.#apply(settings).then(own)
      : this.#inBlock(settings, readOnly, own);
  }

  async #apply(settings: SessionSettings): Promise<void> {
    if (this.#applied === settings.key) return;
    if (this.#applied !== undefined) {
      throw clientFailure(OTHER_SETTINGS, "OTHER_SETTINGS", "sent", "usable");
    }
    const { text, params } = settingsQuery(settings);
    await this.#connection.ask(text, false, params);
    this.#applied = settings.key;
  }

  async #inBlock(
    settings: SessionSettings,
    readOnly: boolean,
    send: () => Promise<Answer>,
  ): Promise<Answer> {
    const { ask, destroy, isInTransaction } = this.#connection;
    await ask(readOnly ? "begin read only" : "begin", false);
    try {
      await this.#apply(settings);
      const answer = await send();
      const { warning } = await ask(readOnly ? "rollback" : "commit", false);
      return warning === undefined ? answer : { ...answer, warning };
    } catch (error) {
      if (isInTransaction()) await ask("rollback", false).catch(destroy);
      throw error;
    }
  }
}
