/**
 * `docs/matrix.md`, made of what a run gave.
 */

import { type Cell, CELLS, CONNECTOR_TITLES, RUNTIME_TITLES } from "./cells.ts";
import { type Difference, differenceAt, DIFFERENCES } from "./expected.ts";
import { FAULTS } from "./faults/mod.ts";
import { HOSTS } from "./hosts.ts";
import type { Played } from "./play-cell.ts";
import { CONNECTORS, RUNTIMES } from "./words.ts";

/** One cell of a run. `played` is absent where nothing can run. */
export interface Entry {
  readonly cell: Cell;
  readonly played?: Played;
  readonly complaints: readonly string[];
}

type Row = readonly string[];

function table(head: Row, rows: readonly Row[]): string {
  const widths = head.map((title, at) =>
    Math.max(...[title, ...rows.map((row) => row[at] ?? "")].map((text) => text.length))
  );
  const line = (row: Row): string =>
    `| ${row.map((text, at) => text.padEnd(widths[at] ?? 0)).join(" | ")} |`;
  return [line(head), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)].join("\n");
}

function verdict({ cell, played, complaints }: Entry): string {
  if (cell.impossible !== undefined) return "unavailable";
  if (played === undefined) return "not run";
  return complaints.length === 0 ? "passed" : "FAILED";
}

/** Connector × runtime, for a terminal and for the page. */
export function cellTable(entries: readonly Entry[]): string {
  const rows = CONNECTORS.map((connector) => [
    CONNECTOR_TITLES[connector],
    ...RUNTIMES.map((runtime) => {
      const found = entries.find(({ cell }) =>
        cell.connector === connector && cell.runtime === runtime
      );
      return found === undefined ? "not run" : verdict(found);
    }),
  ]);
  return table(["", ...RUNTIMES.map((runtime) => RUNTIME_TITLES[runtime])], rows);
}

/** What a fault came to with a connector: one answer for all runtimes that have no footnote of their own. */
function meaningOf(entries: readonly Entry[], fault: string, connector: string): string {
  const cells = entries.filter(({ cell }) => cell.connector === connector);
  const told = cells.flatMap(({ cell, played }) => {
    const said = played?.faults[fault];
    return said === undefined || differenceAt(cell, fault) !== undefined ? [] : [said];
  });
  const notes = new Set(cells.flatMap(({ cell, played }) => {
    const difference = played?.faults[fault] && differenceAt(cell, fault);
    return difference ? [`[${DIFFERENCES.indexOf(difference) + 1}]`] : [];
  }));
  const different = [...new Set(told)];
  if (different.length === 0) return "–";
  return [different.map((said) => said.replaceAll(" ", ", ")).join(" OR "), ...notes].join(" ");
}

function faultTable(entries: readonly Entry[]): string {
  return table(
    ["What goes wrong", ...CONNECTORS.map((connector) => CONNECTOR_TITLES[connector])],
    FAULTS.map(({ name }) => [
      name,
      ...CONNECTORS.map((connector) => meaningOf(entries, name, connector)),
    ]),
  );
}

function note({ meaning, runtimes, because }: Difference, index: number): string {
  const places = runtimes.map((runtime) => RUNTIME_TITLES[runtime]).join(" and ");
  return `- **[${index + 1}]** ${places}: ${meaning.replaceAll(" ", ", ")}. ${because}`;
}

function impossibilities(): string {
  const reasons = new Map<string, string[]>();
  for (const { connector, runtime, impossible } of CELLS) {
    if (impossible === undefined) continue;
    const about = `${CONNECTOR_TITLES[connector]} is unavailable: ${impossible}.`;
    reasons.set(about, [...reasons.get(about) ?? [], RUNTIME_TITLES[runtime]]);
  }
  return [...reasons].map(([about, places]) => `- ${places.join(", ")}: ${about}`).join("\n");
}

/** The page, before `deno fmt`. */
export function matrixPage(entries: readonly Entry[]): string {
  return `# What is tested

## Hosts, poolers and versions

**No test runs against a hosted service.** "Real" means that the software itself runs in the test. A stand-in is a local
imitation, and can differ from the service. "CI" means every CI run, which runs \`npm run test:all\` with the PgBouncer,
pgpool-II, Patroni and Redis of Debian 12.

${table(["", "Tested", "When", "With what"], HOSTS)}

\`npm run test:versions\` needs micromamba; \`npm run test:versions -- 13\` tests one version. To run any test on another
build of PostgreSQL, set \`HOLDFAST_PGBIN\` to the folder of its programs.

## Every driver on every runtime

\`npm run test:matrix -- --write\` generates this page. Each cell installs the packed package, and tests statements,
transactions, timeouts, the loss of a replica, the connector's contract and the runtime's store.
PostgreSQL and MySQL are real, behind stand-ins for Neon and PlanetScale. Workers run in workerd, and Vercel's edge
runtime is \`@edge-runtime/vm\`.

${cellTable(entries)}

${impossibilities()}

## The same fault everywhere

Each cell has the failure's [kind](errors.md), its scope, and whether the statement ran.

${faultTable(entries)}

${DIFFERENCES.map(note).join("\n")}

"–": the fault cannot occur, because the connector does not use HTTP.
`;
}
