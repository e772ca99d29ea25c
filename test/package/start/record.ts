/** Records the functions that run before the first row. As `npm run hints`, it writes the build's compile hints. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HINTS_FILE } from "../../../scripts/bundling/compile-hints.ts";
import { ROOT, run } from "../../../scripts/step.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster } from "../../support/cluster/mod.ts";

export type RanFunction = Readonly<Record<"file" | "name", string>>;

/** Starts a server that asks for SCRAM and has the table of `first-row.ts`. */
export async function startServer(): Promise<Cluster> {
  const cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
  await using db = connect(cluster.primary.url());
  await db.execute("create table first_row as select 1 as id, 'a' as name, now() as at");
  return cluster;
}

/** `worker` runs on Node too, but takes the paths of a Worker. */
export async function record(url: string, platform: "process" | "worker"): Promise<RanFunction[]> {
  const ended = await run("node", [join(import.meta.dirname, "first-row.ts"), url, platform]);
  if (ended.code !== 0) throw new Error(ended.stderr);
  return JSON.parse(ended.stdout) as RanFunction[];
}

/** Only a top-level function declaration gets a hint. */
export function takesHint({ file, name }: RanFunction): boolean {
  const declared = /(?<=^(?:export )?(?:async )?function\*? )\w+/gm;
  return readFileSync(join(ROOT, file), "utf8").match(declared)?.includes(name) === true;
}

if (import.meta.main) {
  await using cluster = await startServer();
  const ran = await record(cluster.primary.url(), "worker");
  const lines = new Map<string, string>();
  for (const { file, name } of ran.filter(takesHint)) {
    lines.set(file, `${lines.get(file) ?? file} ${name}`);
  }
  writeFileSync(HINTS_FILE, `${[...lines.values()].sort().join("\n")}\n`);
  console.log(`${ran.length} functions run before the first row`);
}
