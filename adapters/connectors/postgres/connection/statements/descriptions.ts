/**
 * Caches the parameter types of statements for all connections to one server. This saves a new connection a Describe
 * round trip, which a Worker would pay in every request.
 *
 * Descriptions expire, because a prepared statement keeps its parameter types, and the server does not report that a
 * migration has outdated them.
 *
 * @module
 */

import { TextCache } from "../../../../../src/model/text-cache.ts";
import { typeHint } from "../../../../shared/postgres/types/typed-value.ts";
import type { TextFacts } from "../../../../shared/postgres/sql/text-facts.ts";
import { nodeModule } from "../../../../shared/postgres/protocol/node-modules.ts";
import { MAX_AGE_MS } from "../limits.ts";
import { epochMs, randomUuid } from "../../../../shared/runtimes/prerender.ts";

/** The parameter types of a statement, for one combination of JavaScript value types. Plain data. */
export interface Description {
  readonly facts: TextFacts;
  /** The types that the values suggest (`typeHint`), and the types that the server resolved. */
  readonly hints: readonly number[];
  readonly types: readonly number[];
  /** Whether the server has resolved the types, and may reformat a value of one of them (see `keepsForm`). */
  readonly mayReformat: boolean;
  /** When the statement was described, and the schema version at that time. */
  readonly at: number;
  readonly schema: string;
}

/**
 * The schema version: a random value that changes whenever this process sends DDL. All connectors share the version,
 * because several may reach the same database: through a replica, a pooler or a migration's client.
 */
let version = "";

export function schemaVersion(): string {
  return version;
}

/** Invalidates every description. */
export function schemaChanged(): void {
  version = randomUuid();
}

/** Whether the description is still valid. `Math.abs` covers a clock that was set back. */
export function isCurrent({ at, schema }: Description, now: number): boolean {
  return schema === version && Math.abs(now - at) < MAX_AGE_MS;
}

/** Whether the description was created for values with the same type hints. */
export function fits({ hints }: Description, params: readonly unknown[]): boolean {
  if (hints.length !== params.length) return false;
  for (let i = 0; i < params.length; i++) if (typeHint(params[i]) !== hints[i]) return false;
  return true;
}

/** The descriptions of one connector, by statement key. */
export class Descriptions {
  /** Incremented when a statement turns out to be outdated, so that every connection clears its statement cache. */
  generation = 0;
  /** Whether the pooler keeps prepared statements between transactions; `undefined` until tested. */
  keepsStatements: boolean | undefined;
  /** Whether the server can check parameter types before a Bind (`type-check.ts`). Cleared if it refuses the check. */
  checksTypes = true;
  /** The `DateStyle` of the last login, assumed for statements that are pipelined with the next login. */
  dateStyle: string | undefined;
  readonly #byKey: TextCache<Description>;
  #salt = "";

  /** `byKey` may be shared with other connectors. */
  constructor(byKey: TextCache<Description> = new TextCache()) {
    this.#byKey = byKey;
  }

  find(key: string, params: readonly unknown[], now: number): Description | undefined {
    const found = this.#byKey.get(key);
    return found && fits(found, params) && isCurrent(found, now) ? found : undefined;
  }

  add(key: string, description: Description): void {
    this.#byKey.set(key, description);
  }

  delete(key: string): void {
    this.#byKey.delete(key);
  }

  clear(): void {
    this.generation++;
    this.#salt = randomUuid();
    this.#byKey.clear();
  }

  /**
   * An SQL comment to append to a statement that is prepared through a pooler. The pooler reuses prepared statements by
   * text, so only a new text forces a new Parse. The comment changes with `settings`, with the schema version, every
   * `MAX_AGE_MS`, and after `clear`.
   */
  poolerMark(settings: string): string {
    const all = [Math.floor(epochMs() / MAX_AGE_MS), version].join() + this.#salt + settings;
    const hash = nodeModule("crypto").createHash("sha256").update(all).digest("hex");
    // On a line of its own: the text may end in a comment.
    return `\n-- ${hash.slice(0, 16)}`;
  }
}
