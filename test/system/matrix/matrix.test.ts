/** Every connector on every runtime, from the packed package; and the page that tells of it. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { checkTable } from "../../../scripts/page-table.ts";
import { installPacked, type PackedProject } from "../../package/packed.ts";
import { type Cell, CELLS, CONNECTOR_TITLES, RUNTIME_TITLES } from "./cells.ts";
import { complaintsAbout } from "./complaints.ts";
import { type Ground, startGround, whyNoMatrix } from "./ground.ts";
import { type Entry, matrixTables } from "./page.ts";
import { playCell } from "./play-cell.ts";
import { BESIDE } from "./runtimes/beside.ts";
import { IS_SHORT } from "../../support/short.ts";

/** A limit against a hang: a cell has a hundred cases to play, and a busy machine. */
const CELL_TIMEOUT_MS = 180_000;

const missing = whyNoMatrix();
if (missing) console.error(missing);

function named(cells: readonly Cell[]): [string, Cell][] {
  return cells.map((
    cell,
  ) => [
    `${CONNECTOR_TITLES[cell.connector].replaceAll("`", "")} on ${RUNTIME_TITLES[cell.runtime]}`,
    cell,
  ]);
}

/** Each connector at least once, and each runtime except Node 26, on which all other tests run. */
const SHORT_CELLS = [
  "postgres deno",
  "postgres bun",
  "pooled workers",
  "neon edge",
  "planetscale durable-object",
];

const possible = CELLS.filter(({ connector, runtime, impossible }) =>
  IS_SHORT ? SHORT_CELLS.includes(`${connector} ${runtime}`) : impossible === undefined
);
const impossible = CELLS.filter((cell) => cell.impossible !== undefined);

describe.skipIf(missing)(`the matrix ${missing ?? ""}`, () => {
  let ground: Ground;
  let project: PackedProject;
  const entries: Entry[] = impossible.map((cell) => ({ cell, complaints: [] }));
  beforeAll(async () => {
    [ground, project] = await Promise.all([startGround(), installPacked(BESIDE)]);
  });
  afterAll(async () => {
    project?.[Symbol.dispose]();
    await ground?.[Symbol.asyncDispose]();
  });

  async function play(cell: Cell): Promise<readonly string[]> {
    const played = await playCell(ground, project.folder, cell);
    const complaints = complaintsAbout(cell, played);
    entries.push({ cell, played, complaints });
    return complaints;
  }

  test.each(named(possible))(
    "%s",
    async (_, cell) => expect(await play(cell)).toEqual([]),
    CELL_TIMEOUT_MS,
  );

  test.skipIf(IS_SHORT)("the documents have the tables of this run", () => {
    expect(matrixTables(entries).map(checkTable)).toEqual(["", "", ""]);
  });
});
