/** The HTTP API over PlanetScale, with its default limits and a heap of 128 MB. */

import { execFile } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { planetscaleGround } from "../../../connectors/planetscale/ground.ts";
import { IS_MYSQL } from "../../../connectors/planetscale/mysql.ts";

const PROGRAM = fileURLToPath(new URL("planetscale-program.ts", import.meta.url));
const documentOf = (count: number): string =>
  `cast(concat('[', repeat('{},', ${count}), '{}]') as json)`;
const ROWS = "with recursive n (i) as (select 1 union all select i + 1 from n where i < 900)";

describe.skipIf(!IS_MYSQL)("with MySQL's type for JSON", () => {
  const ground = planetscaleGround([]);

  test("results within the limits are answered, and others refused", async () => {
    const bodies = [
      { statement: `${ROWS} select ${documentOf(2_700)} as d from n` },
      { statement: `select ${documentOf(2_700_000)} as d` },
      { statement: "select repeat(x'ff', 5000000) as b", raw: true },
      { statement: "select repeat(x'ff', 23000000) as b", raw: true },
    ].map((body) => JSON.stringify(body));
    const { stdout } = await promisify(execFile)(process.execPath, [
      "--max-old-space-size=128",
      PROGRAM,
      ground.double.url(),
      ...bodies,
    ]);
    expect(stdout.trim().split("\n")).toEqual(["200 7", "200 8", "200 10", "413 0"]);
  }, 120_000);
});
