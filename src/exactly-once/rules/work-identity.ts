/**
 * Whether a stored key belongs to the same work as a call. A repeat may have other labels, timeouts and comments: they
 * often hold the id of a request or a trace, or the time that is left.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import type { TokenFound } from "../../model/token.ts";
import { tokenize } from "../../statement/lexer.ts";
import { readDigests } from "./digests-v1.ts";
import {
  digestV1,
  fingerprintsV1,
  type GivenStatement,
  plainFormOf,
  TRANSACTION_V1,
} from "./fingerprint-v1.ts";
import { isLabelOrTimeout, onlySetsLabel } from "./labels.ts";
import { type Terms, termsV1 } from "./terms-v1.ts";

/** What identifies the work of a call. */
export interface WorkIdentity {
  /** The fingerprint to store. It covers labels too, because processes of earlier releases compute it that way. */
  readonly print: string;
  /** The digest to store with it, if the work has labels, timeouts or comments. */
  readonly digest: string | undefined;
  /** All fingerprints that are valid for the work. */
  readonly prints: readonly string[];
}

/** A transaction that is a function has no `statements`. */
export function identityOf(
  dialect: Dialect,
  kind: "statement" | "batch" | "function",
  statements: readonly GivenStatement[],
  { settings, options }: Terms,
): WorkIdentity {
  const printsOf = (all: readonly GivenStatement[]): readonly string[] =>
    kind === "function" && all.length === 0 ? [TRANSACTION_V1] : fingerprintsV1({
      kind: kind === "batch" ? "batch" : "statement",
      statements: all,
      raw: options?.raw === true,
      dialect,
    });
  const whole = printsOf([...statements, ...termsV1({ settings, options })]);
  const [print = ""] = whole;
  const bare = statements.map((one) => essenceOf(one, dialect));
  const entries = settings?.entries.filter(([name]) => !isLabelOrTimeout(name)) ?? [];
  const isBare = entries.length === (settings?.entries.length ?? 0) &&
    bare.every((one, at) => one === statements[at]);
  if (isBare) return { print, digest: undefined, prints: whole };
  const terms = termsV1({ settings: entries.length > 0 ? { entries } : undefined, options });
  const essential = printsOf([...bare, ...terms]);
  return { print, digest: digestV1(essential[0] ?? ""), prints: [...whole, ...essential] };
}

/** Whether the key was stored for this work. */
export function isSameWork({ prints }: WorkIdentity, { print = "", outcome }: TokenFound): boolean {
  if (prints.includes(print)) return true;
  const { work } = readDigests(outcome);
  return prints.some((one) => digestV1(one) === work);
}

/** A quick filter. */
const MAY_SET_LABEL = /set_config|application_name|client_min_messages|\blog_|_timeout/i;
const LABEL: GivenStatement = { text: "set", params: [] };

/** The statement as it is compared: one that only sets a label is like any other such. */
function essenceOf(given: GivenStatement, dialect: Dialect): GivenStatement {
  if (dialect === "postgres" && MAY_SET_LABEL.test(given.text)) {
    const { text, params } = given;
    if (onlySetsLabel(text, tokenize(text, dialect).tokens, params)) return LABEL;
  }
  return withoutComments(given, dialect);
}

/** The same object if the text has no comment. A space stands for those between two tokens. */
function withoutComments(given: GivenStatement, dialect: Dialect): GivenStatement {
  if (!["/*", "--", "#"].some((mark) => given.text.includes(mark))) return given;
  const { text, params } = given.fragment ? plainFormOf(given.fragment, dialect) : given;
  const { tokens, complete } = tokenize(text, dialect);
  if (!complete) return given;
  let bare = "";
  let from = 0;
  for (const { start, end } of tokens) {
    const gap = text.slice(from, start);
    if (gap.trim() === "") bare += gap;
    else if (from > 0) bare += " ";
    bare += text.slice(start, end);
    from = end;
  }
  if (text.slice(from).trim() === "") bare += text.slice(from);
  return bare === text ? given : { text: bare, params };
}
