/**
 * What this folder reads of a client, and its settings.
 *
 * @module
 */

import type { BookmarkSettings, SessionClient, SessionScope } from "../sessions/state.ts";
import type { TokenTexts } from "./rules/table.ts";

/** How writes are made idempotent. */
export interface TokenSettings {
  /** The table of idempotency keys. */
  readonly table: string;
  /** Whether every write gets a key by default. */
  readonly exactlyOnce: boolean;
}

/** The settings that this folder reads, and those of the folders below. */
export interface ExactlyOnceSettings extends BookmarkSettings {
  readonly tokens: TokenSettings;
}

/** A client, as far as this folder and those below know it. */
export interface ExactlyOnceClient extends SessionClient {
  readonly settings: ExactlyOnceSettings;
  readonly scope: ExactlyOnceScope;
  /** The statements on the table of idempotency keys. */
  readonly tokenTexts: () => TokenTexts;
}

/** The owner of the I/O, a process or a request, as far as this folder and those below know it. */
export interface ExactlyOnceScope extends SessionScope {
  readonly client: ExactlyOnceClient;
}
