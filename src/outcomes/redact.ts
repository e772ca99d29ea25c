/**
 * Redaction: removes parameter values from the texts of a failure, so that its error can be logged (law 9). Names and
 * the database's constant words stay, even if a parameter equals them.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import { lazy } from "../model/lazy.ts";
import { findValues } from "./parameter-text.ts";
import { foldName } from "../model/values/spelling.ts";

/** The longest foreign text that is returned. A longer message is a dump. */
export const MAX_TEXT = 4_096;

/** The failed statement. The names in its text are no secret, its values are. */
export interface Secrets {
  readonly text: string;
  readonly params: readonly unknown[];
}

/** The texts of a failure. */
type Field = "message" | "detail" | "hint" | "where";

/** The SQLSTATE classes whose primary messages quote only names. */
const ONLY_NAMES = /^(?:2[358]|4[04]|5[37])...$/;
/** The codes whose messages set values apart: most SQLSTATEs but those of XML, and MySQL's but "unknown" and SIGNAL. */
const MARKS_VALUES = /^(?!2200[MN]|1105|164)\d/;
/** The routines that do not, whatever the code: procedural languages, other servers, and a few functions. */
const WORDS_FREELY = /^(?:exec_stmt_|pl[yptv]|pgfdw|dblink|to_ascii|do_util)|xml/i;
/** The codes by which an object does not exist, or exists already: SQLSTATEs, and MySQL's. */
const OF_EXISTENCE =
  /^(?:42(?:P0[13-7]|70[134]|710|723|883)|(?:3[4DF]|26)000|10(?:49|5[014])|1146)$/;
/** A quotation, which may contain its own mark. It ends before the words that lead to the next one. */
const QUOTATION = /(["'`])[^]*?(?:\1(?=[\s,.:;](?:(?!\1)[^])*\s\1|(?![a-z\d]|[^]*?\1))|$)/gi;
/** A value of one or two characters counts only between these. */
const OPENS = /(?:["'`({,]|, )$/;
const CLOSES = /^(?:["'`)},«\u201c\u201d]|\s?»)/;
/** What comes before a name, in a message that quotes values as well. */
const BEFORE_NAME =
  /\b(?:column|constraint|encoding|enum|for key|in|parameter|relation|sequence|table) $/i;
/** What comes before a number that is no value. */
const BEFORE_NUMBER =
  /(?:(?:varying|char(?:acter)?|bit|numeric|time(?:stamp)?|interval)\((?:\d+,)?|\b(?:precision|scale|line|errno|sqlstate) )$/;

/** As literals, these Unicode property escapes would be parsed by every fresh isolate. */
const unicode = /* @__PURE__ */ lazy(() => ({
  apostrophes: new RegExp("(?<=[a-z])'(?=\\p{L})", "gu"),
  names: new RegExp("[\\p{L}_][\\p{L}\\w]*", "gu"),
  punctuation: new RegExp("[^\\p{L}\\w -]", "u"),
  lastWord: new RegExp("[\\p{LC}\\w]*$", "u"),
  firstWord: new RegExp("^[\\p{LC}\\w]*", "u"),
  simpleWords: new RegExp("\\p{Lu}{2,}|\\p{Lu}?\\p{Ll}+|\\d+", "gu"),
}));

/** One text of a failure, with `$1` in place of the first parameter's value, and so on. */
export function redact(
  failure: Failure,
  secrets: Secrets = { text: "", params: [] },
  field: Field = "message",
): string {
  const { code = "", report = {}, origin } = failure;
  const given = field === "message" ? failure.message : report[field] ?? "";
  if (failure.isRedacted === true || origin === "network" && code !== "") return given;
  const isFree = field !== "where" && isFreeText(code, report.routine);
  const text = field === "where"
    ? given.replace(/^((?:COPY|JSON data)\b[^:\n]*):.*$/gm, "$1")
    : given;
  const shown = field === "detail" ? withoutRow(text, code, secrets.params) : undefined;
  const rest = shown ?? text;
  const hasNoValue = !isFree && hasOnlyNames(failure, field, shown !== undefined);
  const params = hasNoValue ? [] : searchedValues(code, secrets.params);
  return replaced(rest, params, valueTest(rest, isFree, failure, secrets));
}

/** Whether a failure's texts have no known form, so that nothing sets their values apart. */
function isFreeText(code: string, routine: string | undefined): boolean {
  return !MARKS_VALUES.test(code) || WORDS_FREELY.test(routine ?? "");
}

/** Whether a text of the database itself is known to quote no value. */
function hasOnlyNames({ code = "", report }: Failure, field: Field, isRowHidden: boolean): boolean {
  // The database's own sentence around a row has only names.
  if (isRowHidden) return ONLY_NAMES.test(code);
  if (report?.routine === undefined) return false;
  return field === "message" ? ONLY_NAMES.test(code) : field === "hint" && code === "42703";
}

/** The parameters, with the other spellings in which an error of this code may show them. */
function searchedValues(code: string, params: readonly unknown[]): readonly unknown[] {
  // 22023 may name a unit in lower case.
  return OF_EXISTENCE.test(code) || code === "22023" ? params.map(withNames) : params;
}

/** A name with its database and schema, each part quoted or not. */
const QUALIFIED_NAME = /^\s*(?:(?:"[^"]+"|[^\s".]+)(?:\.|\s*$)){1,3}$/;

/** A value, and the names that the server reads in it, as for `$1::regclass`: without quotes, or in lower case. */
function withNames(value: unknown): unknown {
  if (typeof value !== "string" || value.length > MAX_TEXT || !QUALIFIED_NAME.test(value)) {
    return value;
  }
  const names = [...value.matchAll(/"([^"]+)"|[^\s".]+/g)]
    .map(([plain, quoted]) => quoted ?? foldName(plain));
  return [value, names.join("."), ...names];
}

/** Whether a part of the text that equals a parameter is that parameter, and not a name or a constant. */
type ValueTest = (start: number, end: number, touchesValue: boolean) => boolean;

/** `isFree`: the text has no known form, as after a RAISE, so any word may be a value. */
function valueTest(
  text: string,
  isFree: boolean,
  { code = "", message, report, origin }: Failure,
  secrets: Secrets,
): ValueTest {
  // One mark for all languages, directly before the value even in French, and no apostrophes.
  const isPadded = /^[^»]*?«\s/.test(text);
  const plain = text.slice(0, 2 * MAX_TEXT).replace(/«\s/g, isPadded ? ' "' : "$&").replace(
    /[«»\u201e\u201c\u201d]/g,
    '"',
  )
    .replace(unicode().apostrophes, "’");
  const quotations = [...plain.matchAll(QUOTATION)];
  const ownWords =
    /^Parameter \d+ (?:is .*|cannot [^:]*:)/.exec(origin === "client" ? text : "")?.[0].length ?? 0;
  let names: Set<string> | undefined;
  const isName = (word: string): boolean => {
    names ??= new Set(
      [secrets.text, report?.schema, report?.table, report?.column, report?.constraint]
        .join().toLowerCase().match(unicode().names),
    );
    return names.has(word.toLowerCase());
  };
  // SQL may have built the name from the value, as in `'tenant_' || $1`. The rest of such a name is in the statement,
  // or is set off by an underscore, or from a number by a letter.
  const isJoined = (before: string, value: string, after: string): boolean => {
    const [head, tail] = restOfWord(before, after), word = head + value + tail;
    const isLong = value.length >= 3, gap = isLong && /^\d+$/.test(value) ? /^\D?$/ : /^_?$/;
    const isApart = (rest: string, edge: string) => gap.test(edge) || isLong && isName(rest);
    return word !== value && !isName(word) && isApart(head, head.slice(-1)) &&
      isApart(tail, tail.charAt(0)) && message.includes(word);
  };
  const lead = (at: number): string => plain.slice(Math.max(0, at - 64), at);
  const quotationAround = (at: number) =>
    quotations.find(({ index, 0: all }) => index < at && at < index + all.length);
  const isQuotedData = (at: number): boolean => {
    const quotation = quotationAround(at);
    const mayQuoteData = isFree || /^(?:22...|42601|\d{4})$/.test(code);
    return quotation !== undefined && mayQuoteData && !BEFORE_NAME.test(lead(quotation.index));
  };
  const isInsideName = (before: string, value: string, after: string): boolean => {
    const word = restOfWord(before, after).join(value);
    return word !== value && isName(word);
  };
  const isShownByDatabase = (at: number, before: string, value: string, after: string): boolean => {
    const word = restOfWord(before, after).join(value);
    if (isName(word) || word !== value && !/\d\D+\d/.test(value)) return false;
    // Without quotes the database shows only numbers, and a value after a colon. An operator has its types there.
    return quotationAround(at) !== undefined || /\d/.test(value) ||
      /[:=] ?$/.test(before) && !/^ \w/.test(after) && report?.routine !== "op_error";
  };
  const partsAt = (start: number, end: number) =>
    [lead(start), text.slice(start, end), plain.slice(end, end + 64)] as const;
  // A match that could also be a name or a constant is judged by its place in the sentence.
  const isValueByPlace: ValueTest = (start, end, touchesValue) => {
    const [before, value, after] = partsAt(start, end);
    const isRaised = report?.routine === "exec_stmt_raise";
    const isConstant = isFree && !(isRaised && touchesValue) && isInsideWord(before, value, after);
    // Only the author of a function quotes constants. Other servers and parsers quote data.
    if (isRaised && (isConstant || text === message && isInsideCode(before, value, after))) {
      return false;
    }
    if (isQuotedData(start)) return true;
    if (isFree) return !isConstant && !isInsideName(before, value, after);
    return isShownByDatabase(start, before, value, after);
  };
  return (start, end, touchesValue) => {
    const [before, value, after] = partsAt(start, end);
    if (end <= ownWords || /^\d+$/.test(value) && BEFORE_NUMBER.test(before)) return false;
    if (/^22(?:021|P05)$/.test(code) && before.endsWith('encoding "')) return false;
    if (OF_EXISTENCE.test(code) && isJoined(before, value, after)) return true;
    if (value.length < 3 && !(OPENS.test(before) && CLOSES.test(text.slice(end, end + 2)))) {
      return false;
    }
    // Neither a name nor a constant has punctuation, or follows the prefix of bytes or `$1 = '`.
    if (unicode().punctuation.test(value) || /(?:[\\0]x|= ')$/.test(before)) return true;
    return isValueByPlace(start, end, touchesValue);
  };
}

/**
 * Whether a value is only a piece of a word, as "user" is in "no_users". In "id_user", "idUser" or "id4711" a function
 * may have put it there. That also goes for scripts without case, and for pieces too long to match by chance.
 */
function isInsideWord(before: string, value: string, after: string): boolean {
  // The "can" of "can't" is no word of its own.
  const text = before + value + after.replace(/^\u2019t\b/, "t");
  return [...text.matchAll(unicode().simpleWords)].some(({ index, 0: word }) =>
    word !== value && index <= before.length && word.startsWith(value, before.length - index) &&
    (/\d/.test(word)
      ? /^[1-9]\d{0,4}$/.test(word)
      : value.length < 10 || word.length < Math.min(16, value.length + 3))
  );
}

/**
 * Whether a short word is a part of a code that applications match, such as "already_paid". Inside a sentence the last
 * part does not count, because that is where a function appends a value: "no schema tenant_acme".
 */
function isInsideCode(before: string, value: string, after: string): boolean {
  return /^[a-z]{1,9}$/i.test(value) &&
    (after.startsWith("_") || /^\w+_$/.test(before) && /^(?::|$)/.test(after));
}

/** The parts of a word before and after a value in it. */
function restOfWord(before: string, after: string): [string, string] {
  return [unicode().lastWord.exec(before)?.[0] ?? "", unicode().firstWord.exec(after)?.[0] ?? ""];
}

/** Replaces the values that pass the test, overlapping ones as one, and limits the length. */
function replaced(text: string, params: readonly unknown[], isValue?: ValueTest): string {
  let result = "";
  let copiedTo = 0;
  findValues(text, params, MAX_TEXT).forEach(({ end, param }, start, all) => {
    const touchesValue = start > 0 && start <= copiedTo || (all[end]?.end ?? 0) > end + 2;
    if (end <= copiedTo || isValue?.(start, end, touchesValue) === false) return;
    if (start >= copiedTo) result += `${text.slice(copiedTo, start)}$${param}`;
    copiedTo = end;
  });
  const isCut = text.length > Math.max(copiedTo, MAX_TEXT);
  return result + text.slice(copiedTo, MAX_TEXT) + (isCut ? "…" : "");
}

/**
 * Hides the row in `Key (id)=(7) …` and `Failing row contains (7, Ann)`, unless it consists of parameters: the database
 * may spell a value otherwise, and adds stored ones. `undefined`: there is no row.
 */
function withoutRow(detail: string, code: string, params: readonly unknown[]): string | undefined {
  const isWholeRow = /^(?:23502|23514|44000)$/.test(code) && !/^(?:Partition k|K)ey/.test(detail);
  const start = detail.search(
    isWholeRow ? /(?<=\()/ : /(?<==\(|\) = \(|(?<!the failing row )contains \()/,
  );
  const end = detail.lastIndexOf(")");
  if (start < 0 || end < start) return undefined;
  const head = detail.slice(0, start);
  const between = `) conflicts with existing key${head.slice("Key".length)}`;
  const rows = detail.slice(start, end).split(between, 2).map((row) => replaced(row, params))
    .map((row) => /^(?:\$\d+(?:, |$))+$/.test(row) ? row : "…");
  return head + rows.join(between) + detail.slice(end);
}
