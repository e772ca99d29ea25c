/**
 * Remembers which functions change no setting, so that their transactions need no reset. Behind a pooler the reset takes the
 * server several times as long as a short transaction.
 *
 * @module
 */

import type { RawRow } from "../../model/result.ts";
import type { Connection } from "../../ports/connector.ts";
import { effectsByKeywords, SOURCES } from "../../statement/session/code.ts";
import { send } from "../send.ts";
import { own } from "./steps.ts";

/** After this time a function's code is read again, because a migration may have changed it (our choice). */
const RENEW_MS = 30_000;
/** With more names, all are forgotten (our choice). */
const MAX_NAMES = 10_000;

/** The times are `-Infinity` for what has not happened. */
interface Entry {
  askedAt: number;
  /** When its code was last found to change no setting. */
  harmlessAt: number;
}

/** Plain data about the functions of one endpoint, by their names in any schema. */
export class FunctionCode {
  readonly #entries = new Map<string, Entry>();

  areHarmless(names: readonly string[], now: number): boolean {
    return names.every((name) =>
      now - (this.#entries.get(name)?.harmlessAt ?? -Infinity) < 2 * RENEW_MS
    );
  }

  /** Notes the calls of a transaction, and returns the names to look up. A client that calls a function once does not ask. */
  noteCalls(names: Iterable<string>, now: number): string[] {
    if (this.#entries.size > MAX_NAMES) this.#entries.clear();
    const due: string[] = [];
    for (const name of names) {
      const entry = this.#entries.get(name);
      if (!entry) this.#entries.set(name, { askedAt: -Infinity, harmlessAt: -Infinity });
      else if (now - entry.askedAt >= RENEW_MS && /^[\w$]+$/.test(name)) {
        entry.askedAt = now;
        due.push(name);
      }
    }
    return due;
  }

  /** Rejects with a `Failure`. */
  async lookUp(connection: Connection, names: readonly string[]): Promise<void> {
    const step = { ...own(SOURCES), params: [names.join().toLowerCase()] };
    const { rows } = await send<RawRow>(connection, { kind: "statement", steps: [step] });
    const setting = rows.filter(([, code]) => effectsByKeywords(String(code)).sets);
    for (const name of names) {
      const entry = this.#entries.get(name);
      const maySet = setting.some(([word]) => word === name.toLowerCase());
      if (entry) entry.harmlessAt = maySet ? -Infinity : entry.askedAt;
    }
  }
}
