/**
 * Generates the tables of `docs/reference/types.md` from the values that the drivers and the connectors return.
 */

import { readFileSync } from "node:fs";
import type { Difference, Outcome } from "./parameters.ts";

/** What one type comes out as, by each driver and its connector. */
export interface TypeEntry {
  readonly type: string;
  readonly kinds: readonly string[];
}

/** What each driver and its connector return for a single value. */
export interface ValueEntry {
  readonly value: string;
  readonly given: readonly string[];
}

/** An example of a difference on purpose. */
export interface DifferenceEntry extends Pick<Difference, "what" | "example"> {
  readonly outcomes: readonly Outcome[];
}

export interface Findings {
  readonly postgres: readonly TypeEntry[];
  readonly mysql: readonly TypeEntry[];
  readonly values: readonly ValueEntry[];
  readonly differences: readonly DifferenceEntry[];
}

type Row = readonly string[];

function table(head: Row, rows: readonly Row[]): string {
  const line = (row: Row): string => `| ${row.join(" | ")} |`;
  return [line(head), line(head.map(() => "---")), ...rows.map(line)].join("\n");
}

/** Of the many types that are text everywhere, those that people look for. */
const LOOKED_FOR = /`(?:text|int8|numeric|money|uuid|time|int4range|point|xml)`/;

/** Types whose rows are alike share one; texts come last. */
function grouped(entries: readonly TypeEntry[]): readonly Row[] {
  const rows = new Map<string, { readonly types: string[]; readonly kinds: readonly string[] }>();
  for (const { type, kinds } of entries) {
    const key = kinds.join("|");
    const row = rows.get(key) ?? { types: [], kinds };
    row.types.push(type);
    rows.set(key, row);
  }
  const isText = (kinds: readonly string[]): boolean => kinds.every((kind) => kind === "text");
  const all = [...rows.values()];
  return [
    ...all.filter(({ kinds }) => !isText(kinds)).map((
      { types, kinds },
    ) => [types.join(", "), ...kinds]),
    ...all.filter(({ kinds }) => isText(kinds)).map(({ types, kinds }) => [
      types.length < 20
        ? types.join(", ")
        : `all others: ${types.filter((type) => LOOKED_FOR.test(type)).join(", ")} …`,
      ...kinds,
    ]),
  ];
}

function storedValue(outcome: Outcome): string {
  if (outcome === "refused") return "refused";
  return outcome.stored === null ? "NULL" : `\`${outcome.stored}\``;
}

const DRIVERS = [
  "`postgres`",
  "`holdfast/postgres`",
  "`@neondatabase/serverless`",
  "`holdfast/neon`",
];

const MARKER =
  "<!-- The rest of this page is generated: npx vitest run test/adapters/shared/postgres/types/page.test.ts -u -->";

/** The first part of the page, which is edited in the page itself. test/package/docs runs its examples. */
function examples(): string {
  const page = readFileSync(
    new URL("../../../../../docs/reference/types.md", import.meta.url),
    "utf8",
  );
  return page.split(MARKER)[0] ?? "";
}

/** The page, before `deno fmt`. */
export function typesPage({ postgres, mysql, values, differences }: Findings): string {
  return `${examples()}${MARKER}

## PostgreSQL

${table(["Type", ...DRIVERS], grouped(postgres))}

Arrays become JavaScript arrays. Neon's driver and \`holdfast/neon\` return a few as text (\`{ok}\`), among them arrays of
your own types (enums, domains, composites, extensions). A domain is read as its base type, but as text in an array.

Single values, in a program whose time zone is Tokyo's:

${table(["Value", ...DRIVERS], values.map(({ value, given }) => [value, ...given]))}

### Output formats

\`holdfast/postgres\` returns the same dates and bytes whatever \`DateStyle\` and \`bytea_output\` the role or the database has, and so do \`holdfast/kysely\`
and \`holdfast/drizzle\` over it. A \`PostgresInterval\` is the same in every \`IntervalStyle\`. Values that are texts, and \`raw\` rows, stay as the server writes them.

In another \`DateStyle\` than ISO, a date whose text is ambiguous is an error. To avoid that, run \`alter role … set datestyle = 'ISO'\`. The cases are:

- a \`timestamptz\` before 1970 with a zone's abbreviation, and in some zones one in the hour that the clock runs twice;
- a date that is read in the script that sets \`DateStyle\` or \`TimeZone\`;
- with \`holdfast/neon\` and \`holdfast/remote\`, which do not receive the settings: \`04/03/2026\`, and a zone other than UTC.

The server reports a new \`DateStyle\` or \`TimeZone\` only after a statement. So in another style than ISO, the statements of a
batch take a round trip each, and a statement that changes either setting inside a function can misread its own dates. In
ISO, a function that sets another style can make the dates of the statements sent with it an error.

### Parameters

A parameter is written as \`postgres\` writes it, except for these:

${
    table(
      ["What", "For example", "into", "`postgres` stores", "holdfast stores"],
      differences.map(({ what, example: [value, column], outcomes }) => [
        what,
        `\`${value}\``,
        `\`${column}\``,
        ...outcomes.map(storedValue),
      ]),
    )
  }

\`holdfast/neon\` does not know a parameter's type: it writes a number as its digits, also for a date, and bytes as \`bytea\`.

## MySQL at PlanetScale

${table(["Type", "`@planetscale/database`", "`holdfast/planetscale`"], grouped(mysql))}

\`connect(url, { cast })\` changes that. A byte order mark at the beginning of a text is kept, which the
driver drops.
`;
}
