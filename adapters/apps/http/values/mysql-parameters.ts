/**
 * Reads bytes and JSON arrays among the parameters of a MySQL statement. MySQL reports no types for parameters, and
 * `"\\x00ff"` may as well be a text. So the parameter's column decides, which costs one query for each table.
 *
 * @module
 */

import { type Field, QueryError } from "../../../../mod.ts";
import { tokenize } from "../../../../src/statement/lexer.ts";
import { bytesOfHex, isHexText } from "../../../shared/web/hex.ts";
import type { StatementBody } from "../../../shared/api-format/statement.ts";
import { Refusal } from "../refusal.ts";

/** `MYSQL_TYPE_JSON` (`field_types.h`). */
const JSON_TYPE = 245;
/** The tables of one request. MySQL allows as many in a join. */
const MAX_TABLES = 61;

/** Where two adjacent tokens count as one: within a qualified name, or a comparison operator. */
const JOINT = /^(?:[\w$.`\x80-\uffff]{2}|[<=>!]{2})$/;
const NAME = /^(?:`[^`]*`|[a-z_\x80-\uffff])/i;
const BEFORE_TABLE = /^(?:from|join|update|into|insert|replace|ignore)$/;
const TAKES_BYTES = /^(?:hex|to_base64|bin_to_uuid|inet6_ntoa|uncompress)$/;
/** Before parentheses whose value is one of their items. */
const CHOOSES = /^(?:coalesce|ifnull|nullif|if|greatest|least)$/;

/** What a placeholder is assigned to or compared with. */
interface Target {
  /** A name, or a position in the first table. */
  readonly column?: string | number | undefined;
  /** Whether an array stands for a list here: `in (?)`, `values (?)`. */
  readonly isList?: boolean;
  /** Whether the text alone shows that it takes bytes. */
  readonly isBinary?: boolean;
}

/** Converts the parameters. `describe` runs a query and returns its columns. */
export async function readMysqlParameters(
  statements: readonly StatementBody[],
  describe: (query: string) => Promise<readonly Field[]>,
): Promise<StatementBody[]> {
  const known = new Map<string, Promise<readonly Field[]>>();
  const fieldsOf = (table: string): Promise<readonly Field[]> => {
    if (!known.has(table) && known.size === MAX_TABLES) {
      throw new Refusal(
        "TOO_LARGE",
        `A request with bytes or JSON arrays may name at most ${MAX_TABLES} tables`,
      );
    }
    const fields = known.get(table) ??
      describe(`select * from ${table} limit 0`).catch(unlessNoTable);
    known.set(table, fields);
    return fields;
  };
  return await Promise.all(statements.map(async (body) => {
    const { statement, params = [] } = body;
    if (!params.some((value) => Array.isArray(value) || isHexText(value))) return body;
    const tokens = partsOf(statement);
    const words = tokens.map((token) => token.toLowerCase());
    const targets = targetsOf(words);
    const isOpen = targets.some(({ column, isList }, i) =>
      column !== undefined &&
      ([params[i]].flat().some(isHexText) || (Array.isArray(params[i]) && isList !== true))
    );
    const names = new Set(isOpen ? tokens.filter((_, i) => isTable(words, i)) : []);
    const tables = await Promise.all([...names].map(async (name) => await fieldsOf(name)));
    return {
      statement,
      params: params.map((value, i) => valueFor(value, targets[i] ?? {}, tables)),
    };
  }));
}

/** The tokens as they are written, without the marks around a comment that the server runs. */
function partsOf(text: string): string[] {
  const parts: string[] = [];
  for (const { kind, start, end } of tokenize(text, "mysql").tokens) {
    const part = text.slice(start, end);
    if (kind === "executable" || part === "*/") continue;
    const before = JOINT.test(text.charAt(start - 1) + part[0]) ? parts.pop() : "";
    parts.push((before ?? "") + (part === ":=" ? "=" : part));
  }
  return parts;
}

/** The name may be that of a common table expression, or the column in `extract(day from at)`. */
function unlessNoTable(error: unknown): readonly Field[] {
  if (error instanceof QueryError) return [];
  throw error;
}

function isTable(words: readonly string[], at: number): boolean {
  const word = words[at] ?? "";
  return NAME.test(word) && !BEFORE_TABLE.test(word) && BEFORE_TABLE.test(words[at - 1] ?? "") &&
    words[at - 2] !== "key";
}

function valueFor(
  value: unknown,
  { column, isList, isBinary }: Target,
  tables: readonly (readonly Field[])[],
): unknown {
  if (!Array.isArray(value) && !isHexText(value)) return value;
  const fields = typeof column === "number"
    ? tables[0]?.slice(column, column + 1) ?? []
    : tables.flat().filter(({ name }) => name.toLowerCase() === column);
  const are = (test: (field: Field) => boolean): boolean => fields.length > 0 && fields.every(test);
  if (isList !== true && are(({ type }) => type === JSON_TYPE)) return JSON.stringify(value);
  if (isBinary !== true && !are(({ bytes }) => bytes === true)) return value;
  const read = (one: unknown): unknown => isHexText(one) ? bytesOfHex(one) : one;
  return Array.isArray(value) ? value.map(read) : read(value);
}

/** A pair of parentheses, a CASE, or the select list of an insert. */
interface Group {
  /** The index of its first token. */
  readonly at: number;
  /** Whether its items are the values of an inserted row. */
  readonly isRow: boolean;
  /** Its own target, if it passes one of its items on. */
  readonly target: Target | undefined;
  commas: number;
}

/** The target of each placeholder. */
function targetsOf(words: readonly string[]): Target[] {
  const rowsAt = /^(?:insert|replace)$/.test(words[0] ?? "")
    ? words.findIndex((word, i) =>
      /^(?:select|set)$/.test(word) || (/^values?$/.test(word) && words[i + 1] === "(")
    )
    : -1;
  const listed = words[rowsAt - 1] === ")"
    ? words.slice(words.lastIndexOf("(", rowsAt) + 1, rowsAt - 1).filter((word) => word !== ",")
    : undefined;
  const groups: Group[] = [];
  const inGroup = ({ at, commas, isRow, target }: Group, isAlone: boolean): Target => {
    const before = words[at - 1] ?? "";
    if (before === "in") {
      return { column: columnOf(words[at - (words[at - 2] === "not" ? 3 : 2)]), isList: true };
    }
    if (!isRow) return target ?? { isBinary: TAKES_BYTES.test(before) };
    return {
      column: listed ? columnOf(listed[commas]) : commas,
      isList: isAlone && listed?.length !== 1,
    };
  };
  const targetAt = (i: number, after = words[i + 1] ?? ";"): Target => {
    const before = words[i - 1] ?? "", group = groups.at(-1);
    if (/^[<=>!]/.test(before)) return { column: columnOf(words[i - 2]) };
    if (/^[<=>!]/.test(after)) return { column: columnOf(words[i + 2]) };
    if (after === "as" && words[i + 2] === "binary") return { isBinary: true };
    const isItem = /^(?:[(,]|select|then|else) (?:[,);]|as|from|where|on|when|else|end)$/.test(
      `${before} ${after}`,
    );
    return group && isItem ? inGroup(group, before + after === "()") : {};
  };
  const groupAt = (at: number): Group => {
    const before = words[at - 1] ?? "";
    const isRow = rowsAt >= 0 && groups.length === 0 &&
      (at === rowsAt || at === rowsAt + 1 || before === ",");
    const isPlain = words[at] === "case" || /^(?:[(,=]|select|then|else)$/.test(before);
    const target = isPlain
      ? targetAt(at, ",")
      : CHOOSES.test(before)
      ? targetAt(at - 1, ",")
      : undefined;
    return { at, isRow, target, commas: 0 };
  };
  return words.flatMap((word, at) => {
    const group = groups.at(-1);
    if (word === "(" || word === "case" || (word === "select" && at === rowsAt)) {
      groups.push(groupAt(at));
    } else if (
      group && /^(?:\( \)|case end|select (?:from|where|on))$/.test(`${words[group.at]} ${word}`)
    ) groups.pop();
    else if (word === "," && group) group.commas++;
    return word === "?" ? [targetAt(at)] : [];
  });
}

function columnOf(word = ""): string | undefined {
  return NAME.test(word) ? word.slice(word.lastIndexOf(".") + 1).replaceAll("`", "") : undefined;
}
