/**
 * Writes rows as JSON. Large values are converted in pieces, so that none is ever in the heap as a whole, and the
 * conversion ends as soon as the limit is reached.
 *
 * @module
 */

import { UnreadValue, type ValueForm } from "../../../../src/model/result-limit.ts";
import { rowText } from "../json.ts";
import { CHUNK_BYTES, type JsonBuffer } from "./json-buffer.ts";

/** How a column's texts become JSON. */
export interface JsonForm extends Omit<ValueForm, "parse"> {
  readonly toJson: (text: string) => string;
}

const SPACE = 32, QUOTE = 34, BRACKET = 91, BACKSLASH = 92, OPEN = 123, CLOSE = 125;
const newDecoder = () => new TextDecoder("utf-8", { ignoreBOM: true });

/** Writes the same as `rowText`. */
export function writeRow(out: JsonBuffer, row: unknown): void {
  if (
    typeof row !== "object" || row === null ||
    "toJSON" in row && typeof row.toJSON === "function" || !Object.values(row).some(isLarge)
  ) {
    return void out.write(rowText(row));
  }
  const isArray = Array.isArray(row);
  let before = isArray ? "[" : "{";
  for (const [name, value] of Object.entries(row)) {
    if (value === undefined && !isArray) continue;
    out.write(isArray ? before : `${before}${JSON.stringify(name)}:`);
    writeValue(out, value);
    before = ",";
  }
  out.write(isArray ? "]" : "}");
}

/** Whether a value is converted in pieces. */
export function isLarge(value: unknown): boolean {
  return typeof value === "string" || value instanceof Uint8Array
    ? value.length > CHUNK_BYTES
    : value instanceof UnreadValue;
}

function writeValue(out: JsonBuffer, value: unknown): void {
  const toJson = (one: unknown): string => rowText([one]).slice(1, -1);
  if (value instanceof UnreadValue) {
    const { bytes, form } = value;
    writeText(out, bytes, { ...form, toJson: (text) => toJson(form.parse(text)) });
  } else if (!isLarge(value)) out.write(toJson(value));
  else if (value instanceof Uint8Array) {
    const prefix = toJson(value.subarray(0, 0)).slice(0, -1);
    out.write(prefix);
    for (const piece of piecesOf(value)) out.write(toJson(piece).slice(prefix.length, -1));
    out.write('"');
  } else writeString(out, new TextEncoder().encode(value as string));
}

/** Writes a string, a document or an array that is in PostgreSQL's text format. */
export function writeText(out: JsonBuffer, bytes: Uint8Array, form: JsonForm): void {
  if (form.delimiter !== undefined) writeArray(out, bytes, form);
  else if (!form.isDocument) writeString(out, bytes);
  else if (isCopied(bytes)) writeDocument(out, bytes);
  else out.write(form.toJson(newDecoder().decode(bytes)));
}

/** Whether a document is an object, an array or a string. */
function isCopied(document: Uint8Array): boolean {
  return [OPEN, BRACKET, QUOTE].includes(document.find((byte) => byte > SPACE) ?? 0);
}

function* piecesOf(bytes: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length;) yield bytes.subarray(at, at += CHUNK_BYTES);
}

function writeString(out: JsonBuffer, bytes: Uint8Array): void {
  const decoder = newDecoder();
  out.write('"');
  for (const piece of piecesOf(bytes)) {
    out.write(JSON.stringify(decoder.decode(piece, { stream: true })).slice(1, -1));
  }
  out.write(`${decoder.decode()}"`);
}

/** Copies JSON without its white space, which would count towards the limit and break a line of NDJSON. */
function writeDocument(out: JsonBuffer, bytes: Uint8Array): void {
  const decoder = newDecoder();
  const kept = new Uint8Array(Math.min(bytes.length, CHUNK_BYTES));
  let isQuoted = false, isEscaped = false;
  for (const piece of piecesOf(bytes)) {
    let length = 0;
    for (const byte of piece) {
      if (byte === QUOTE && !isEscaped) isQuoted = !isQuoted;
      isEscaped = byte === BACKSLASH && !isEscaped;
      if (isQuoted || byte > SPACE) kept[length++] = byte;
    }
    out.write(decoder.decode(kept.subarray(0, length), { stream: true }));
  }
}

/**
 * Cuts an array (PostgreSQL manual, "Array Input and Output Syntax") at its delimiters. Braces complete each piece to an
 * array of its own, and their brackets are removed from its JSON. A large element is a piece by itself.
 */
function writeArray(out: JsonBuffer, bytes: Uint8Array, form: JsonForm): void {
  const decoder = newDecoder();
  const delimiter = form.delimiter?.charCodeAt(0);
  // Bounds such as `[0:1]=` are skipped.
  let from = bytes.indexOf(OPEN), fromDepth = 0, depth = 0;
  const writeUpTo = (to: number, toDepth: number): void => {
    const text = decoder.decode(bytes.subarray(from, to));
    const json = form.toJson("{".repeat(fromDepth) + text + "}".repeat(toDepth));
    out.write(json.slice(fromDepth, json.length - toDepth));
  };
  for (let at = from; at < bytes.length; at++) {
    const before = at, depthBefore = depth;
    while (bytes[at] === OPEN) at++;
    const start = at, opened = at - before, end = at = endOfElement(bytes, at, delimiter);
    while (bytes[at] === CLOSE) at++;
    depth += opened - (at - end);
    if (end - start > CHUNK_BYTES && (form.isDocument || form.toJson("{a}") === '["a"]')) {
      if (before > from) writeUpTo(before - 1, depthBefore);
      out.write((before > from ? "," : "") + "[".repeat(opened));
      (form.isDocument ? writeDocument : writeString)(out, unquoted(bytes.subarray(start, end)));
      out.write("]".repeat(at - end));
    } else if (at - from > CHUNK_BYTES || depth === 0) writeUpTo(at, depth);
    else continue;
    if (depth > 0) out.write(",");
    from = at + 1;
    fromDepth = depth;
  }
}

function endOfElement(bytes: Uint8Array, from: number, delimiter: number | undefined): number {
  let at = from;
  if (bytes[at] === QUOTE) {
    for (at++; at < bytes.length && bytes[at] !== QUOTE;) at += bytes[at] === BACKSLASH ? 2 : 1;
  }
  while (at < bytes.length && bytes[at] !== delimiter && bytes[at] !== CLOSE) at++;
  return at;
}

function unquoted(element: Uint8Array): Uint8Array {
  if (element[0] !== QUOTE) return element;
  const bytes = new Uint8Array(element.length);
  let length = 0;
  for (let at = 1; at < element.length - 1; at++) {
    bytes[length++] = element[element[at] === BACKSLASH ? ++at : at] as number;
  }
  return bytes.subarray(0, length);
}
