/**
 * What the server has said of statements' parameters, for all connections to one server: a new connection need not ask
 * again, which costs a round trip that every request of a Worker would pay.
 *
 * A description is used for a limited time. A prepared statement keeps its parameter types for life, and the server does
 * not report that a migration has made others right.
 *
 * @module
 */

import { createHash, randomUUID } from "node:crypto";
import { TextCache } from "../../../../src/model/text-cache.ts";
import { typeHint } from "../../types/typed-value.ts";
import type { TextFacts } from "../sql/text-facts.ts";

/** After this time a statement is described and parsed anew (our choice). */
const MAX_AGE_MS = 60_000;

/** The parameters of a text, for one mix of values. Plain data. */
export interface Description {
  readonly facts: TextFacts;
  /** The types that the values suggested, and those that the server settled on. */
  readonly hints: readonly number[];
  readonly types: readonly number[];
  /** The parameters that are a column's whole value, if a type is among them for which that matters. */
  readonly columnValues: ReadonlySet<number> | undefined;
  /** When the server was asked, and the version of the schemas then. */
  readonly at: number;
  readonly schema: string;
}

/**
 * Changes with all DDL that this process sends. It is one for all connectors, because the same database may be behind a
 * replica, a pooler or the client of a migration.
 */
let version = "";

export function schemaVersion(): string {
  return version;
}

/** Outdates every description. */
export function schemaChanged(): void {
  version = randomUUID();
}

/** Whether it may still be used. The clock may have been set back. */
export function isCurrent({ at, schema }: Description, now: number): boolean {
  return schema === version && Math.abs(now - at) < MAX_AGE_MS;
}

/** Whether it was made for such values. */
export function fits({ hints }: Description, params: readonly unknown[]): boolean {
  if (hints.length !== params.length) return false;
  for (let i = 0; i < params.length; i++) if (typeHint(params[i]) !== hints[i]) return false;
  return true;
}

/** One connector's, by the key of the statement. */
export class Descriptions {
  /** Grows whenever a server says that something is outdated: other statements and connections may be as well. */
  generation = 0;
  /** Whether a statement that is prepared behind the pooler is there next time. `undefined`: nobody has looked yet. */
  keepsStatements: boolean | undefined;
  /** `false`: the server has refused the check of `type-check.ts`. */
  checksTypes = true;
  /** That of the last login, for statements that are sent before the next one has told its own. */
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
    this.#salt = randomUUID();
    this.#byKey.clear();
  }

  /**
   * The comment that ends a text which a pooler is to prepare. The pooler finds a statement by its text for as long as the
   * server's session lasts, so other settings, another schema and a later time need another text. Hyperdrive's cache
   * finds a result by its text too, so without `settings` it only changes when something was outdated.
   */
  poolerMark(settings: string | undefined): string {
    const age = settings === undefined ? "" : [Math.floor(Date.now() / MAX_AGE_MS), version].join();
    const all = age + this.#salt + (settings ?? "");
    // On a line of its own: the text may end in a comment.
    return all && `\n-- ${createHash("sha256").update(all).digest("hex").slice(0, 16)}`;
  }
}
