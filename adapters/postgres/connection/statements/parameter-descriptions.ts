/**
 * What the server has said of statements' parameters, for all connections to one server: a new connection need not
 * ask again, which costs a round trip that every request of a Worker would pay.
 *
 * @module
 */

import { BYTEA } from "../../types/type-oids.ts";
import { declaredFor } from "./parameter-types.ts";
import { fits, type PreparedStatement } from "./prepared-statement.ts";

/** Most texts that are remembered; the oldest goes. */
const MAX_TEXTS = 512;
/** Longer ones are mostly made for one call. */
export const LONGEST_TEXT = 32_768;

/** A plan without a name, and the types to declare for its parameters, 0 where the server is to decide. */
export interface Described {
  readonly plan: PreparedStatement;
  readonly declared: readonly number[];
}

/** By the text; of each the parameters' types for one mix of values. */
export class Descriptions {
  readonly #byText: Map<string, PreparedStatement>;
  /**
   * Grows whenever a server says that something remembered is outdated: a table was changed, and other statements and
   * other connections may know as little of it.
   */
  era = 0;
  /**
   * Whether the pooler in between prepares statements anew in sessions that do not know them. `undefined`: nobody has
   * looked yet.
   */
  isFollowed: boolean | undefined;
  /**
   * What ends a text that such a pooler is to prepare: it finds a statement by its text, also one that is outdated, for
   * as long as the server's session lasts.
   */
  mark = "";

  /** `byText` may be shared with other connectors (`known-servers.ts`). */
  constructor(byText: Map<string, PreparedStatement> = new Map()) {
    this.#byText = byText;
  }

  learn(text: string, plan: PreparedStatement): void {
    if (plan.types.length === 0 || text.length > LONGEST_TEXT) return;
    const [oldest] = this.#byText.keys();
    if (this.#byText.size === MAX_TEXTS && oldest !== undefined) this.#byText.delete(oldest);
    this.#byText.set(text, plan);
  }

  forget(text: string): void {
    this.#byText.delete(text);
  }

  forgetAll(): void {
    this.era++;
    // On a line of its own: the text may end in a comment.
    this.mark = `\n-- ${Math.random().toString(36).slice(2)}`;
    this.#byText.clear();
  }

  /** How the text can be sent with these parameters although their types may have changed; `undefined`: ask first. */
  find(text: string, params: readonly unknown[], raw: boolean): Described | undefined {
    const plan = this.#byText.get(text);
    return plan === undefined || !fits(plan, params) ? undefined : describedBy(plan, params, raw);
  }
}

/** The same by a plan that fits. */
export function describedBy(
  plan: PreparedStatement,
  params: readonly unknown[],
  raw: boolean,
): Described | undefined {
  const declared: number[] = [];
  for (let i = 0; i < params.length; i++) {
    const told = plan.types[i] ?? 0;
    // Bytes go as they are: a column that holds texts by now takes them for one.
    const isFree = told === BYTEA && plan.columnValues?.has(i + 1) === true;
    const type = isFree ? 0 : declaredFor(params[i], told, raw);
    if (type === undefined) return undefined;
    declared.push(type);
  }
  // It is parsed anew: under its name the server would refuse it (42P05), or keep what no connection closes.
  return { plan: plan.name === "" ? plan : { ...plan, name: "" }, declared };
}
