/**
 * `docs/types.md`, made of what the drivers and the connectors gave.
 */

import type { Difference, Outcome } from "./parameters.ts";

/** What one type comes out as, by each driver and its connector. */
export interface TypeEntry {
  readonly type: string;
  readonly kinds: readonly string[];
}

/** The same for a single value. */
export interface ValueEntry {
  readonly value: string;
  readonly given: readonly string[];
}

/** An example of a difference on purpose. */
export interface DifferenceEntry extends Pick<Difference, "what" | "because" | "example"> {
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

function told(outcome: Outcome): string {
  if (outcome === "refused") return "refused";
  return outcome.stored === null ? "NULL" : `\`${outcome.stored}\``;
}

const DRIVERS = [
  "`postgres`",
  "`holdfast/postgres`",
  "`@neondatabase/serverless`",
  "`holdfast/neon`",
];

/** The page, before `deno fmt`. */
export function typesPage({ postgres, mysql, values, differences }: Findings): string {
  return `# Types and values

What each type of the database is in JavaScript, by the driver alone and through holdfast.

<!-- The tests make this page: npx vitest run test/types -u -->

## bigint, dates and JSON

- **\`int8\` (\`bigint\`, \`count(*)\`) and \`numeric\` are strings**, because a JavaScript number would round them. For a number, use \`count(*)::int\` or \`Number(value)\`. To get every \`int8\` as a \`BigInt\`, use [\`types\`](#your-own-types-and-names); with \`holdfast/pg\`, \`pg.types.setTypeParser(20, BigInt)\`.
- **A \`date\` may look one day off.** It is a \`Date\` at midnight: in UTC with \`holdfast/postgres\` (read it with
  \`toISOString()\`), in local time with \`holdfast/neon\` and \`holdfast/pg\` (\`getDate()\`). A \`timestamp\` is read in the process's time zone, so prefer \`timestamptz\`. As with postgres.js, \`holdfast/postgres\` writes a \`Date\` as an instant, which a \`date\` or \`timestamp\` column takes in the session's time zone: if that is not the process's, a value that you read and write back moves. Pass a string for such columns.
- **Dates as strings:** select \`born::text\`. Or list the types' numbers (1082 is \`date\`, 1114 \`timestamp\`, 1184 \`timestamptz\`) in \`postgres({ url, types: { day: { to: 1082, from: [1082, 1114], parse: String, serialize: String } } })\`. With \`holdfast/pg\`, call \`pg.types.setTypeParser(1082, String)\` for each; with \`holdfast/neon\`, pass [\`types\`](connectors.md#neon).
- **For a \`json\` or \`jsonb\` column**, pass an object as it is. With \`holdfast/postgres\`, pass an array as it is too: the result of \`JSON.stringify\` would be stored as one JSON string. With \`holdfast/neon\` and \`holdfast/pg\`, pass \`JSON.stringify(array)\`: a string is read as JSON.

## PostgreSQL

${table(["Type", ...DRIVERS], grouped(postgres))}

Arrays become JavaScript arrays. Neon's driver and \`holdfast/neon\` return a few as text (\`{ok}\`), among them arrays of
your own types (enums, domains, composites, extensions). A domain is read as its base type, but as text in an array.

Single values, in a program whose time zone is Tokyo's:

${table(["Value", ...DRIVERS], values.map(({ value, given }) => [value, ...given]))}

### Output formats

The \`DateStyle\` and \`bytea_output\` of the role or the database change no date and no bytes that \`holdfast/postgres\` gives, nor those of \`holdfast/kysely\`
and \`holdfast/drizzle\` over it. A \`PostgresInterval\` is the same in every \`IntervalStyle\`. Values that are texts, and \`raw\` rows, stay as the server writes them.

On a direct connection to PostgreSQL 14 or later, a prepared statement gets \`bytea\`, \`int4\`, \`uuid\`, dates and their arrays, and arrays of texts, in the binary
format, with the same values. So does a read of 300 or more \`float8\` values, after a \`show extra_float_digits\` in the same request. If a function
that this very read calls lowers that setting, the floats keep all their digits; \`prepare: false\` avoids that.

In another \`DateStyle\` than ISO, a date whose text is ambiguous is an error. To avoid that, run \`alter role … set datestyle = 'ISO'\`. The cases are:

- a \`timestamptz\` before 1970 with a zone's abbreviation, and in some zones one in the hour that the clock runs twice;
- a date that is read in the script that sets \`DateStyle\` or \`TimeZone\`;
- with \`holdfast/neon\` and \`holdfast/remote\`, which are not told the settings: \`04/03/2026\`, and a zone other than UTC.

The server reports a new \`DateStyle\` or \`TimeZone\` only after a statement. So in another style than ISO, the statements of a
batch take a round trip each, and a statement that changes either setting inside a function can misread its own dates. In
ISO, a function that sets another style can make the dates of the statements sent with it an error.

### Your own types and names

\`postgres({ url, transform: "camel" })\` turns \`created_at\` into \`createdAt\`, in the names of columns and the keys in \`json\` and \`jsonb\` columns. There are also \`"pascal"\` and \`"kebab"\`.
For other changes, pass functions: \`{ column: (name) => …, value: (value, column) => …, row: (row) => … }\`. A transform changes results only. Of postgres.js's transforms,
\`column.to\` and \`undefined\` are for its own template tag: holdfast changes no name in a statement, and refuses an \`undefined\` parameter.

\`types\` replaces how types are read and written, by their OID: \`{ bigint: { to: 20, from: [20], parse: BigInt, serialize: String } }\`.

Both options take what postgres.js has for them, such as \`postgres.camel\`. Its \`sql.json()\`, \`sql.typed()\` and version 3's \`sql.array()\` work as parameters.

### Parameters

A parameter is written as \`postgres\` writes it, except for these:

${
    table(
      ["What", "For example", "into", "`postgres` stores", "holdfast stores", "Because"],
      differences.map(({ what, because, example: [value, column], outcomes }) => [
        what,
        `\`${value}\``,
        `\`${column}\``,
        ...outcomes.map(told),
        because,
      ]),
    )
  }

\`holdfast/neon\` does not know a parameter's type: it always writes an array as a PostgreSQL array, and bytes as \`bytea\`.

## MySQL at PlanetScale

${table(["Type", "`@planetscale/database`", "`holdfast/planetscale`"], grouped(mysql))}

The option \`cast\` changes that. A byte order mark at the beginning of a text is kept, which the
driver drops.
`;
}
