/**
 * Remembers which functions change no setting, so that their transactions need no reset. Behind a pooler the reset takes the
 * server several times as long as a short transaction.
 *
 * @module
 */

import type { RawRow } from "../../model/result.ts";
import type { Connection } from "../../ports/connector.ts";
import { effectsByKeywords } from "../../statement/session/code.ts";
import { send } from "../send.ts";
import { own } from "./steps.ts";

/**
 * For each word of `$1`, the functions of that name, and those whose names their code has. 16384 is the first OID of a
 * function that is not built in. One with a body in standard SQL has its code only in its definition.
 */
export const SOURCES = `with recursive own (name, code) as (
  select lower(proname), case when prosrc = '' then pg_catalog.pg_get_functiondef(oid) else prosrc end
  from pg_catalog.pg_proc where oid >= 16384
), used (word, code) as (
  select name, code from own where name = any(string_to_array($1, ','))
  union select word, own.code from used, regexp_matches(lower(used.code), '([\\w$]+)"?\\s*\\(', 'g') called, own
  where own.name = called[1]
) select word, code from used`;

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
