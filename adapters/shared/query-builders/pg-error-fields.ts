/**
 * The fields of an error or a notice, as `pg` and Neon's driver name and order them.
 *
 * @module
 */

import type { ServerReport } from "../../../src/model/failure.ts";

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
