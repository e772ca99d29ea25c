/**
 * Follows the text of a statement, to say in which clause each `sql(…)` stands. It reads each part of the text once.
 *
 * @module
 */

import { tokenize } from "../../../../../src/statement/lexer.ts";
import { isMark, isName, isWord, type Token } from "../../../../../src/statement/span.ts";

/**
 * What a helper's position asks for:
 *
 * - `insert`: columns and rows, after the table of an insert
 * - `update`: an assignment of `set`
 * - `select`: an item of `select` or `returning`
 * - `names`: tables or columns, as after `from` or `order by`
 * - `in`: the list of `in`
 * - `table`: rows of `(values …)`, whose parameters have the type text
 * - `values`: other rows, as those of an insert
 * - `inner`: an item in the parentheses after `in` or `values`
 * - `call`: an argument of a function
 */
export type Clause =
  | "insert"
  | "update"
  | "select"
  | "names"
  | "in"
  | "values"
  | "table"
  | "inner"
  | "call";

/** What the text of a helper's own template says before it. */
export interface Position {
  /** Only at the start of an item. Inside an expression there is none. */
  readonly clause: Clause | undefined;
  /** The last keyword, by which postgres.js 3 decides. Those in comments and strings do not count. */
  readonly keyword: string | undefined;
  /** The same, if those do count. */
  readonly anyKeyword: string | undefined;
  /** The names in the last parentheses of an insert before its `values`. */
  readonly columns: readonly string[];
}

/** Something that the text has said, and where. */
interface Marked<T> {
  readonly value: T;
  readonly at: number;
}

/** The statement, or what stands in a pair of brackets. */
interface Level {
  clause: Marked<Clause> | undefined;
  /** The clause, if its next item may begin here. */
  item: Marked<Clause> | undefined;
  /** Set from `insert` on. */
  columns: readonly string[] | undefined;
  /** The position of its bracket. */
  readonly at: number;
  readonly names: string[];
}

/** An opening parenthesis counts too, as before the columns of an insert. */
const KEYWORDS = /(?<=^|[\s(])(?:insert|update|values|in|select|returning|as|\()(?=$|[\s(])/gi;

const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(" "));
const BEFORE_NAMES = wordsOf("from join using on to table");
const ENDS_CLAUSE = wordsOf(
  "where having limit offset union intersect except do into window for fetch group order",
);
/** A parenthesis after these does not hold a function's arguments, or not arguments that may have names. */
const NO_FUNCTIONS = wordsOf(
  "and or not is like ilike between case when then else exists as by select returning set where having " +
    "row any all some cast treat xmlforest xmlattributes xmlnamespaces",
);
const BEFORE_COLUMNS = wordsOf("conflict using on");
/** The tokens of `insert into catalog.schema.table as alias`, which is the longest that has to be recognised. */
const MAX_RECENT = 9;
/** Takes the place of a helper, to show whether that stands in a comment or a string. */
const PROBE = " $0";

export class ClauseReader {
  /** The text that has not been cut into tokens yet, and its position. */
  #unread = "";
  #unreadAt = 0;
  #level: Level = levelAt(0);
  readonly #outer: Level[] = [];
  readonly #recent: Token[] = [];
  #keyword: Marked<string> | undefined;
  #anyKeyword: Marked<string> | undefined;

  /** The length of the text so far. */
  get length(): number {
    return this.#unreadAt + this.#unread.length;
  }

  write(text: string): void {
    this.#unread += text;
  }

  /** The position at the end of the text. Only what the text says from `start` on counts. */
  position(start: number): Position {
    const isInCode = this.#read();
    const own = <T>(marked: Marked<T> | undefined): T | undefined =>
      marked && marked.at >= start ? marked.value : undefined;
    const insert = isInCode ? own(this.#insertBefore()) : undefined;
    return {
      clause: isInCode ? insert ?? own(this.#level.item) : undefined,
      keyword: own(isInCode ? this.#keyword : this.#anyKeyword),
      anyKeyword: own(this.#anyKeyword),
      columns: this.#level.columns ?? [],
    };
  }

  /** Returns false if the text ends in a comment or a string. That is then read again with the next part. */
  #read(): boolean {
    const text = this.#unread, base = this.#unreadAt, keywords = new Map<number, string>();
    for (const { 0: word, index } of text.matchAll(KEYWORDS)) {
      this.#anyKeyword = { value: word.toLowerCase(), at: base + index };
      keywords.set(index, this.#anyKeyword.value);
    }
    let end = 0, isInCode = false;
    for (const token of tokenize(text + PROBE, "postgres").tokens) {
      isInCode = token.start > text.length;
      end = isInCode ? text.length : token.end;
      if (isInCode) break;
      const at = base + token.start, keyword = keywords.get(token.start);
      if (keyword !== undefined) this.#keyword = { value: keyword, at };
      this.#take({ kind: token.kind, text: token.text, start: at, end: base + token.end });
    }
    this.#unread = text.slice(end);
    this.#unreadAt += end;
    return isInCode;
  }

  #take(token: Token): void {
    const level = this.#level, before = this.#recent.at(-1), item = level.item;
    level.item = undefined;
    if (token.kind === "punctuation") this.#takeMark(token, before, item);
    else if (isName(token)) level.names.push(token.text);
    // After a dot and after `as`, every word is a name. Only a query may follow the `as` of `create`.
    const isLabel = isMark(before, ".") || isWord(before, "as") && isList(level.clause?.value);
    if (token.kind === "word" && !isLabel) this.#takeWord(token, before?.text, item);
    if (this.#recent.push(token) > MAX_RECENT) this.#recent.shift();
  }

  #takeMark({ text, start: at }: Token, before: Token | undefined, item: Level["item"]): void {
    const level = this.#level;
    if (text === ",") level.item = level.clause;
    else if (text === ";") this.#level = levelAt(at);
    else if (text === "(" || text === "[") {
      const value = text === "(" ? clauseInside(before, item?.value) : undefined;
      this.#outer.push(level);
      this.#level = levelAt(at, value && { value, at: before?.start ?? at });
    } else if (text === ")" || text === "]") this.#close();
  }

  #close(): void {
    const { at, names } = this.#level;
    this.#level = this.#outer.pop() ?? levelAt(at);
    if (this.#level.columns && this.#level.clause?.value !== "values") this.#level.columns = names;
    // The rows of `(values …)` end with it.
    if (this.#keyword?.value === "values" && this.#keyword.at > at) {
      this.#keyword = { value: "(", at: this.#keyword.at };
    }
  }

  #takeWord({ text: word, start: at }: Token, before = "", item: Level["item"]): void {
    const level = this.#level;
    const begin = (value: Clause | undefined): void => {
      level.clause = value && { value, at };
      level.item = level.clause;
    };
    if (word === "select" || word === "returning") begin("select");
    else if (word === "in") level.item = { value: "in", at };
    else if (word === "distinct" && before === "select") level.item = item;
    else if (beginsNames(word, before)) begin("names");
    else if (ENDS_CLAUSE.has(word) && before !== "within") begin(undefined);
    // The words below are not reserved, so in a list they are names of columns. In `merge` they follow `then`.
    else if (isList(level.clause?.value) && before !== "then") return;
    else if (word === "set") begin("update");
    else if (word === "values") this.#beginValues(at, before);
    else if (word === "insert") {
      level.columns = [];
      begin(undefined);
    }
  }

  #beginValues(at: number, before: string): void {
    const level = this.#level, outer = this.#outer.at(-1);
    const isOfInsert = outer?.columns !== undefined && outer.clause === undefined;
    level.clause = before === "(" && !isOfInsert
      ? { value: "table", at: level.at }
      : { value: "values", at };
    level.item = level.clause;
  }

  /** Whether the text ends with `insert into` and a table, or with the `insert` of a `merge`. */
  #insertBefore(): Marked<Clause> | undefined {
    const at = this.#recent.findLastIndex((token) => isWord(token, "insert"));
    const [insert, ...rest] = at < 0 ? [] : this.#recent.slice(at);
    const shape = rest.map((token) =>
      isName(token) && !isWord(token, "into") && !isWord(token, "as") ? "n" : token.text
    ).join(" ");
    return insert && /^(?:into n(?: \. n)*(?: as n)?)?$/.test(shape)
      ? { value: "insert", at: insert.start }
      : undefined;
  }
}

function levelAt(at: number, clause?: Marked<Clause>): Level {
  return { clause, item: clause, columns: undefined, at, names: [] };
}

function isList(clause: Clause | undefined): boolean {
  return clause === "select" || clause === "update";
}

/** `is distinct from`, `distinct on` and `similar to` leave the clause as it is. */
function beginsNames(word: string, before: string): boolean {
  if (word === "by") return before === "order" || before === "group" || before === "partition";
  return BEFORE_NAMES.has(word) && before !== "distinct" && before !== "similar";
}

/** The clause in a parenthesis, from what stands before it. */
function clauseInside(before: Token | undefined, item: Clause | undefined): Clause | undefined {
  if (item === "in" || item === "values" || item === "table") return "inner";
  if (before?.kind !== "word") return isName(before) ? "call" : undefined;
  if (BEFORE_COLUMNS.has(before.text)) return "names";
  return NO_FUNCTIONS.has(before.text) || BEFORE_NAMES.has(before.text) ? undefined : "call";
}
