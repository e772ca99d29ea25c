/**
 * A connector's options that shape the values of results and parameters. A row has to be the same from every server,
 * so the client compares them.
 *
 * @module
 */

/** @internal One option, in a normal form. */
export interface ValueOption {
  /** The way in which it is written. Options of one form are compared by `value`, and others by `effect`. */
  readonly form: string;
  readonly value?: unknown;
  readonly effect?: unknown;
}

/**
 * @internal The options by name. One that is absent is unknown, and is not compared. But if a group such as `connection` is
 * present, its absent members, such as `connection.role`, have their defaults.
 */
export type ValueOptionsByName = Readonly<Record<string, ValueOption>>;

/** An option that has a single form. `undefined` is the default. */
export function valueOption(value: unknown): ValueOption {
  return { form: value === undefined ? "default" : "value", value, effect: value };
}

/** The names of the options by which two connectors give other values. */
export function differingOptions(a: ValueOptionsByName, b: ValueOptionsByName): string[] {
  return Object.keys({ ...a, ...b }).filter((name) => {
    const [group = ""] = name.split(".");
    const [one, other] = [a[name] ?? a[group], b[name] ?? b[group]];
    return one !== undefined && other !== undefined && !haveSameEffect(one, other);
  });
}

function haveSameEffect(a: ValueOption, b: ValueOption): boolean {
  return a.form === b.form ? isSameValue(a.value, b.value) : isSameValue(a.effect, b.effect);
}

/** Deeper than any option is written. It ends the comparison of objects that refer to themselves. */
const MAX_DEPTH = 6;

/** Compares objects by their members and functions by their source, because each server may have its own literal. */
export function isSameValue(a: unknown, b: unknown, depth: number = MAX_DEPTH): boolean {
  if (Object.is(a, b) || depth === 0) return true;
  if (typeof a === "function" && typeof b === "function") {
    return normalSource(String(a)) === normalSource(String(b));
  }
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  return Object.keys({ ...a, ...b }).every((key) =>
    isSameValue(Reflect.get(a, key), Reflect.get(b, key), depth - 1)
  );
}

/** A function's source without its layout and the names of its parameters, which a formatter or a minifier chooses. */
function normalSource(source: string): string {
  // A built-in function shows only its name.
  if (source.includes("[native code]")) return source;
  const tokens: string[] = source.match(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\.?[\w$]+|=>|\S/g) ??
    [];
  const end = tokens.findIndex((token) => token === ")" || token === "=>");
  const head = tokens.slice(0, end);
  const parameters = head.slice(head.indexOf("(") + 1).filter((token) => /^[\w$]/.test(token));
  const body = tokens.slice(end + 1).filter((token, at) => at > 0 || token !== "=>");
  return body.map((token) => parameters.includes(token) ? `#${parameters.indexOf(token)}` : token)
    .join(" ");
}
