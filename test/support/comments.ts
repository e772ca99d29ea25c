/** The comments that tracers and people put around a statement. None changes what the statement does. */

export type Comments = readonly [before: string, after: string];

/** For PostgreSQL and MySQL. Their words would mean something outside a comment. */
export const COMMENTS: readonly Comments[] = [
  ["/*route='%2Fapi%2F*'*/ ", ""],
  ["/** orders */", "/** begin; snapshot read only */"],
  ["", " /*action='commit',traceparent='00-5bd6-01'*/"],
  ["-- rollback; select\r\n", " -- read write; and chain\n"],
];

/** Comments nest only in PostgreSQL, and only there does a carriage return end one. */
export const POSTGRES_COMMENTS: readonly Comments[] = [
  ...COMMENTS,
  ["/* a /* nested */ end; */ ", " /* to /* nested */ do */"],
  ["-- commit\r", "; -- end\n"],
];

export const MYSQL_COMMENTS: readonly Comments[] = [
  ...COMMENTS,
  ["# rollback\n", " # to\n"],
  ["/* not /* nested */ ", ""],
];

export function commented(text: string, [before, after]: Comments = ["", ""]): string {
  return before + text + after;
}

/** The parts of a tagged template, with the comments around them. */
export function commentedTemplate(
  strings: readonly string[],
  [before, after]: Comments,
): TemplateStringsArray {
  const last = strings.length - 1;
  const parts = strings.map((part, at) =>
    (at === 0 ? before : "") + part + (at === last ? after : "")
  );
  return Object.assign(parts, { raw: parts });
}
