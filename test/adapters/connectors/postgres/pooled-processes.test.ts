/** Several processes behind one PgBouncer: every answer belongs to its question, every row is changed as it was asked. */

import { execFile } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type Cluster,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";

const missing = whyNoCluster() ?? whyNoPooler();
if (missing) console.error(missing);

const PROCESSES = 3;
const SLOTS = 8;
const CHILD = fileURLToPath(new URL("pooled-child.ts", import.meta.url));
const run = promisify(execFile);

interface Told {
  readonly wrong: readonly string[];
  readonly added: readonly number[];
}

describe.skipIf(missing)(`processes behind PgBouncer ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  test.each(
    [
      ["transaction", 0],
      ["transaction", 200],
      ["session", 200],
      ["statement", 200],
    ] as const,
  )(
    "each process's writes apply once in %s mode with %i prepared statements",
    async (mode, prepared) => {
      await cluster.primary.query("drop table if exists tally");
      await cluster.primary.query(`create table tally as
      select process, slot, 0 as n, null::text as by
      from generate_series(1, ${PROCESSES}) as process, generate_series(0, ${SLOTS - 1}) as slot`);
      // In session mode each of their connections needs one of the server's.
      const size = mode === "session" ? 4 * PROCESSES : 3;
      await using pooler = await startPooler(cluster, { mode, prepared, size });
      const owns = Array.from({ length: PROCESSES }, (_, i) => i + 1);
      const told = await Promise.all(owns.map(async (own) => {
        const transactions = mode === "statement" ? "no" : "yes";
        const { stdout } = await run(process.execPath, [
          CHILD,
          pooler.url(),
          `${own}`,
          transactions,
        ]);
        return JSON.parse(stdout.trim().split("\n").at(-1) ?? "") as Told;
      }));
      expect(told.flatMap(({ wrong }) => wrong)).toEqual([]);
      const rows = await cluster.primary.query(
        "select n, coalesce(by, process::text) = process::text as own from tally order by process, slot",
      );
      expect(rows).toEqual(told.flatMap(({ added }) => added.map((n) => ({ n, own: true }))));
    },
  );
});
