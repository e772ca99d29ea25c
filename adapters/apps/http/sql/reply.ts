/**
 * Serializes results in the format of Neon's proxy.
 *
 * @module
 */

import type { Field } from "../../../../mod.ts";
import type { UnreadValue } from "../../../../src/model/result-limit.ts";
import { isLarge, writeRow, writeText } from "../results/large-values.ts";
import type { ResultFormat } from "../results/response-limit.ts";
import { formOf } from "./json-text.ts";
import type { SqlRowFormat, SqlStatement } from "./request.ts";

/** The commands whose `rowCount` is the number of affected rows. For other commands it counts returned rows. */
const CHANGING = /^(?:INSERT|UPDATE|DELETE|MERGE|COPY)\b/;

/** The format of a request's results, whose rows are raw. */
export function neonFormat(
  { asArrays, asTexts }: SqlRowFormat,
  statements: readonly SqlStatement[],
): ResultFormat {
  // A connector may run one script as a batch.
  const isArray = (index: number): boolean =>
    (statements[index] ?? statements[0])?.arrayMode ?? asArrays;
  return {
    head({ rows, fields, rowsAffected, kind, command = kind === "rows" ? "SELECT" : "" }, index) {
      return {
        fields: fields.map(fieldOf),
        command: command.split(" ", 1)[0],
        rowCount: CHANGING.test(command) ? rowsAffected : kind === "rows" ? rows.length : null,
        rowAsArray: isArray(index),
      };
    },
    rowWriter: (fields, index) => rowWriter(fields, { asArrays: isArray(index), asTexts }),
  };
}

/** If columns share a name, a JSON parser keeps the last column's value, which matches Neon's behaviour. */
function rowWriter(fields: readonly Field[], { asArrays, asTexts }: SqlRowFormat): typeof writeRow {
  if (asArrays && asTexts) {
    return (out, row) =>
      (row as unknown[]).some(isLarge) ? writeRow(out, row) : void out.write(JSON.stringify(row));
  }
  const columns = fields.map(({ name, type }, at) => ({
    before: (at > 0 ? "," : "") + (asArrays ? "" : `${JSON.stringify(name)}:`),
    form: formOf(asTexts ? 0 : type),
  }));
  return (out, row) => {
    // `join` makes one flat string, where `+` would keep every part in memory.
    const parts = [asArrays ? "[" : "{"];
    for (const [at, { before, form }] of columns.entries()) {
      const text = (row as readonly (string | UnreadValue | null)[])[at] ?? null;
      parts.push(before);
      if (text === null) parts.push("null");
      else if (typeof text === "string" && !isLarge(text)) parts.push(form.toJson(text));
      else {
        out.write(parts.splice(0).join(""));
        writeText(
          out,
          typeof text === "string" ? new TextEncoder().encode(text) : text.bytes,
          form,
        );
      }
    }
    out.write(parts.join("") + (asArrays ? "]" : "}"));
  };
}

/** Describes a column. Metadata that the connector lacks gets PostgreSQL's placeholder, 0 or -1. */
function fieldOf({ name, type, origin }: Field): object {
  return {
    name,
    dataTypeID: type,
    tableID: origin?.table ?? 0,
    columnID: origin?.column ?? 0,
    dataTypeSize: origin?.size ?? -1,
    dataTypeModifier: origin?.modifier ?? -1,
    format: "text",
  };
}
