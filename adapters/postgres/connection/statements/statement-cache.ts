/**
 * The statements one connection knows: described once, prepared from the second run on. Each is known for the settings that
 * it was parsed under (`parse-settings.ts`), and for a limited time (`description-age.ts`).
 *
 * @module
 */

import { type DatedStatement, isCurrent, poolerMark, schemaVersion } from "./description-age.ts";
import { type Described, type Descriptions, LONGEST_TEXT } from "./parameter-descriptions.ts";
import { fits, FOREIGN, type PreparedStatement } from "./prepared-statement.ts";
import { newPrefix } from "../detect-pooler.ts";
import { factsOf } from "../sql/text-facts.ts";
import type { Shape } from "./read-rows.ts";

/** Most texts one connection knows, and most characters in them: each costs memory in the server too. */
const MAX_TEXTS = 512;
const MAX_LENGTH = 1_048_576;
/** Most plans one text has: one per mix of parameter types. */
const MAX_PER_TEXT = 4;

interface Entry {
  plans: readonly DatedStatement[];
  /** Since somebody last looked for what to forget. */
  isUsed: boolean;
}

/** The plans of one connection. */
export class StatementCache {
  readonly #descriptions: Descriptions;
  readonly #prefix: string = newPrefix();
  #count = 0;
  #byText = new Map<string, Entry>();
  #length = 0;
  #era: number | undefined;
  /** Names that the server may forget. */
  #closing: string[] = [];
  /** The settings and the moment of the last statement that was sent. */
  #settings = "";
  readonly #now = { at: 0, schema: "" };

  constructor(descriptions: Descriptions) {
    this.#descriptions = descriptions;
    this.#era = descriptions.era;
  }

  /** Before each statement: all that is found, learned and forgotten until the next one belongs to these settings. */
  begin(settings: string): void {
    if (this.#era !== this.#descriptions.era) this.#forgetAll();
    this.#settings = settings;
    this.#now.at = Date.now();
    this.#now.schema = schemaVersion();
  }

  /** Tells a pooler under which settings, and when, the statement is prepared. */
  get mark(): string {
    return poolerMark(this.#settings, this.#now);
  }

  /** One without a name was described here, but not prepared yet. */
  find(text: string, params: readonly unknown[]): DatedStatement | undefined {
    const entry = this.#byText.get(this.#keyOf(text));
    if (entry === undefined) return undefined;
    entry.isUsed = true;
    for (const plan of entry.plans) {
      if (fits(plan, params)) return isCurrent(plan, this.#now) ? plan : undefined;
    }
    return undefined;
  }

  /** What another connection was told. */
  findShared(text: string, params: readonly unknown[], raw: boolean): Described | undefined {
    const found = this.#descriptions.find(this.#keyOf(text), params, raw);
    return found !== undefined && isCurrent(found.plan, this.#now) ? found : undefined;
  }

  /** The same plan under a name to prepare it by. */
  named(plan: PreparedStatement): PreparedStatement {
    return { ...plan, name: `${this.#prefix}${(++this.#count).toString(36)}` };
  }

  /** Takes the place of the one for the same parameters. */
  learn(given: string, told: DatedStatement): void {
    if (told.hints.includes(FOREIGN)) return;
    const text = this.#keyOf(given);
    const plan = told.described === undefined
      ? { ...told, described: { ...this.#now }, hasChanges: factsOf(given).changes.length > 0 }
      : told;
    this.#descriptions.learn(text, plan);
    if (text.length > LONGEST_TEXT) return this.#close([plan]);
    const entry = this.#byText.get(text);
    if (entry === undefined) {
      this.#byText.set(text, { plans: [plan], isUsed: false });
      this.#length += text.length;
      return this.#makeRoom();
    }
    const others = entry.plans.filter(({ hints }) =>
      hints.some((hint, i) => hint !== plan.hints[i])
    );
    const kept = [plan, ...others].slice(0, MAX_PER_TEXT);
    this.#close(entry.plans.filter((old) => !kept.includes(old) && old.name !== plan.name));
    entry.plans = kept;
  }

  /** For a text whose plans are outdated. */
  forget(given: string): void {
    const text = this.#keyOf(given);
    this.#descriptions.forget(text);
    const entry = this.#byText.get(text);
    if (entry === undefined) return;
    this.#close(entry.plans);
    this.#byText.delete(text);
    this.#length -= text.length;
  }

  /** All is forgotten before the next statement, also what is learned until then. */
  outdate(): void {
    this.#era = undefined;
  }

  /** What to close with the next message; asked for once. */
  takeClosing(): readonly string[] {
    const closing = this.#closing;
    if (closing.length > 0) this.#closing = [];
    return closing;
  }

  /** No text contains a NUL. */
  #keyOf(text: string): string {
    return this.#settings === "" ? text : `${this.#settings}\0${text}`;
  }

  #forgetAll(): void {
    this.#era = this.#descriptions.era;
    for (const { plans } of this.#byText.values()) this.#close(plans);
    this.#byText = new Map();
    this.#length = 0;
  }

  /** The oldest goes that nobody used since the last look. */
  #makeRoom(): void {
    while (this.#byText.size > MAX_TEXTS || this.#length > MAX_LENGTH) {
      const [oldest] = this.#byText;
      if (oldest === undefined) return;
      const [text, entry] = oldest;
      this.#byText.delete(text);
      if (entry.isUsed) {
        entry.isUsed = false;
        this.#byText.set(text, entry);
      } else {
        this.#length -= text.length;
        this.#close(entry.plans);
      }
    }
  }

  #close(plans: readonly PreparedStatement[]): void {
    for (const { name } of plans) if (name !== "") this.#closing.push(name);
  }
}

/**
 * The plan for a statement that postgres.js ran, or `undefined` when it does not describe it the way 3.4.9 does: then
 * the statement goes on by postgres.js.
 */
export function toPreparedStatement(
  types: unknown,
  hints: readonly number[],
  shape: Shape,
): PreparedStatement | undefined {
  if (!Array.isArray(types) || types.length !== hints.length || !types.every(isTypeNumber)) {
    return undefined;
  }
  return { hints, name: "", types, ...shape };
}

function isTypeNumber(type: unknown): type is number {
  return typeof type === "number" && type > 0;
}
