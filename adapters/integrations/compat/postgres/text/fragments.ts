/**
 * Makes holdfast's fragments of a template, and finds the position of each `sql(…)` in it.
 *
 * @module
 */

import {
  checkedText,
  Fragment,
  fragment,
  isSqlFragment,
  type SqlFragment,
} from "../../../../../src/statement/tag/fragment.ts";
import { ClauseReader, type Position } from "./clauses.ts";
import { Dynamic } from "./dynamic.ts";

const NO_TEXT: readonly string[] = [""], NO_VALUES: readonly unknown[] = [];
/** What cannot continue an assignment. */
const AFTER_ITEM = /^\s*(?:[,;)]|(?:where|from|returning|when)\b)/i;

/** One `sql(…)` in a template. It reads its rows when the statement runs, so that an error is the statement's rejection. */
class Slot extends Fragment {
  readonly helper: Dynamic;
  position: Position | undefined;
  readonly #textAfter: string | undefined;

  /** @param textAfter `undefined` at the end of the template */
  constructor(helper: Dynamic, textAfter: string | undefined) {
    super("text", NO_TEXT, NO_VALUES);
    this.helper = helper;
    this.#textAfter = textAfter;
  }

  rewrite(): SqlFragment {
    const after = this.#textAfter;
    return this.helper.at(this.position, after === undefined || AFTER_ITEM.test(after));
  }
}

/** A template with a helper that needs its position. The outermost one finds those of all that are nested in it. */
class Template extends Fragment {
  isLocated = false;

  /** A statement on the application's client copies it. */
  readonly rewrite = (): undefined => {
    if (!this.isLocated) locateHelpers(this);
  };
}

export function templateOf(strings: readonly string[], values: readonly unknown[]): SqlFragment {
  const parts = strings.map(checkedText);
  if (!values.some((value) => value instanceof Dynamic)) return fragment(parts, values);
  const textAfter = (at: number): string | undefined =>
    at === values.length - 1 && parts[at + 1]?.trim() === "" ? undefined : parts[at + 1];
  const whole = fragment(
    parts,
    values.map((value, at) => value instanceof Dynamic ? new Slot(value, textAfter(at)) : value),
  );
  if (!values.some((value) => value instanceof Dynamic && !value.isName)) return whole;
  const isFlat = whole.values.every((value) => value instanceof Slot || !isSqlFragment(value));
  if (!isFlat || !Object.isFrozen(strings)) return new Template("text", whole.parts, whole.values);
  locateOnce(strings, whole);
  return whole;
}

/** By the strings of a template, which are the same list each time that its line runs. */
const located = new WeakMap<object, readonly { kind: string; position: Position | undefined }[]>();

/** Without a nested fragment, the positions depend only on the strings and on which values are helpers. */
function locateOnce(strings: object, whole: SqlFragment): void {
  const slots = whole.values.map((value) => value instanceof Slot ? value : undefined);
  const known = located.get(strings);
  if (known && slots.every((slot, at) => kindOf(slot) === known[at]?.kind)) {
    for (const [at, slot] of slots.entries()) if (slot) slot.position = known[at]?.position;
    return;
  }
  locateHelpers(whole);
  located.set(strings, slots.map((slot) => ({ kind: kindOf(slot), position: slot?.position })));
}

function kindOf(slot: Slot | undefined): string {
  if (!slot) return "parameter";
  return slot.helper.isName ? "name" : "helper";
}

/** `` sql` and `.join(items)`` of postgres.js 4. It leaves out `false`, `null` and `undefined`, and adds no parentheses. */
export function joined(
  separator: SqlFragment,
  items: Iterable<unknown>,
): { text: SqlFragment; length: number } {
  const kept = [...items].filter((item) => item !== false && item !== null && item !== undefined);
  const values = kept.flatMap((item, at) => {
    const value = item instanceof Dynamic ? templateOf(["", ""], [item]) : item;
    return at === 0 ? [value] : [separator, value];
  });
  const parts = kept.length === 0 ? NO_TEXT : [" ", ...values.map(() => " ")];
  return { text: fragment(parts, values), length: kept.length };
}

/**
 * Only the text of a helper's own template counts, with what is nested in it. The text that `render` has written is not
 * used, because reading that copies all of it each time.
 */
function locateHelpers(template: SqlFragment): void {
  const reader = new ClauseReader();
  const open = [{ of: template, next: 0, start: 0 }];
  for (let cursor = open.at(-1); cursor !== undefined; cursor = open.at(-1)) {
    const { of, next, start } = cursor, value = of.values[next];
    cursor.next++;
    reader.write(of.kind === "identifier" ? '"name"' : of.parts[next] ?? "");
    if (next >= of.values.length) {
      if (of instanceof Template) of.isLocated = true;
      open.pop();
    } else if (value instanceof Slot) reader.write(locate(value, reader, start));
    else if (isSqlFragment(value)) open.push({ of: value, next: 0, start: reader.length });
    else reader.write("$1 ");
  }
}

/** Returns a text that has the same effect on later helpers as this one's. */
function locate(slot: Slot, reader: ClauseReader, start: number): string {
  if (slot.helper.isName) return '"name"';
  const position = reader.position(start);
  slot.position ??= position;
  return position.clause === "insert" ? "()values()" : '"name"';
}
