/**
 * The fields of an error, a notice or a result, as `pg` and Neon's driver name and order them.
 *
 * @module
 */

import type { ServerReport } from "../../../src/model/failure.ts";
import type { Field } from "../../../src/model/result.ts";

export type PartialServerReport = {
  readonly [Name in keyof ServerReport]?: ServerReport[Name] | undefined;
};

/** Positions and the line are texts too. */
export type PgErrorFields = Record<keyof ServerReport | "code", string | undefined>;

export function pgFields(report: PartialServerReport, code: string | undefined): PgErrorFields {
  const { severity, detail, hint, internalQuery, where, schema, table, column } = report;
  return {
    severity,
    code,
    detail,
    hint,
    position: report.position?.toString(),
    internalPosition: report.internalPosition?.toString(),
    internalQuery,
    where,
    schema,
    table,
    column,
    dataType: report.dataType,
    constraint: report.constraint,
    file: report.file,
    line: report.line?.toString(),
    routine: report.routine,
  };
}

/** A result's `fields`. They are new objects each time, as in `pg`, because some libraries rename fields in place. */
export function pgColumns(fields: readonly Field[]): object[] {
  return fields.map(({ name, type, origin }) => ({
    name,
    tableID: origin?.table ?? 0,
    columnID: origin?.column ?? 0,
    dataTypeID: type,
    dataTypeSize: origin?.size ?? -1,
    dataTypeModifier: origin?.modifier ?? -1,
    format: "text",
  }));
}
