/**
 * Which parameters of a statement are the whole value of a column.
 *
 * Bytes have to be declared as `bytea`, or `select length($1)` would count the letters of a text. But for a column of
 * texts the server turns declared bytes into the text `\x…`, without a word. Where a parameter is all that a column gets,
 * the column's own type says better what the bytes are.
 *
 * @module
 */

import { tokenize } from "./tokens.ts";

/** What may follow an assignment: `set a = $1 where …`. */
const AFTER_ASSIGNMENT: ReadonlySet<string> = new Set(
  [",", ")", ";", "", "where", "from", "returning", "when"],
);

/** What is open: a statement or a pair of parentheses. `row`: values of columns stand here, one beside the other. */
interface Level {
  place: "none" | "insert" | "values" | "set" | "row";
}

/** Their numbers, as in `$1`. */
export function columnValues(text: string): ReadonlySet<number> {
  const found = new Set<number>();
  const tokens = tokenize(text).map((token) => token.kind === "plain" ? token.text : "?");
  const outer: Level[] = [];
  let level: Level = { place: "none" };
  for (const [i, token] of tokens.entries()) {
    const before = tokens[i - 1] ?? "";
    if (token === "(") {
      outer.push(level);
      level = { place: opensRow(level, before) ? "row" : "none" };
    } else if (token === ")") {
      level = outer.pop() ?? { place: "none" };
    } else if (/^\$\d+$/.test(token)) {
      if (isWhole(level, before, tokens[i + 1] ?? "")) found.add(Number(token.slice(1)));
    } else {
      level.place = placeAfter(token, level.place);
    }
  }
  return found;
}

function opensRow({ place }: Level, before: string): boolean {
  if (place === "values") return before === "values" || before === ",";
  // `set (a, b) = ($1, $2)`
  return place === "set" && before === "=";
}

function isWhole({ place }: Level, before: string, after: string): boolean {
  if (place === "row") {
    return (before === "(" || before === ",") && (after === "," || after === ")");
  }
  return place === "set" && before === "=" && AFTER_ASSIGNMENT.has(after);
}

function placeAfter(token: string, place: Level["place"]): Level["place"] {
  switch (token) {
    case "insert":
      return "insert";
    case "values":
      // `from (values ($1))` gives no column its value.
      return place === "insert" ? "values" : place;
    case "set":
      return "set";
    case "select":
    case "where":
    case "from":
    case "returning":
    case "when":
    case ";":
      return "none";
    default:
      return place;
  }
}
