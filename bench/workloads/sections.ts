/**
 * The sections of the `workloads` benchmark: combinations of runtime, environment, drivers and workloads.
 *
 * @module
 */

import type { Runtime } from "../runtimes.ts";
import type { Builder } from "./builders.ts";
import { REQUESTS, WORKLOADS } from "./workloads.ts";

/** The conditions of network, server and machine under which a section runs. */
export type Environment = "local" | "distance" | "pgbouncer" | "fsync" | "overload";

/** A quantity that a section reports. */
export type Metric = "perSecond" | "cpuMicros" | "peakMb";

/** One comparison, which becomes one table of the report. */
export interface Section {
  /** The value of `--section` that selects this section. */
  readonly id: string;
  readonly title: string;
  readonly runtime: Runtime | "workerd";
  readonly environment: Environment;
  readonly builder?: Builder;
  readonly rivals: readonly string[];
  readonly workloads: readonly string[];
  readonly metrics: readonly Metric[];
}

const RIVALS = ["postgres.js", "pg", "pg, pipeline", "Drizzle's driver"];
const READS = ["select by key", "page of 50 rows"];
const TYPICAL = [...READS, "insert", "transaction"];

const NODE: Section = {
  id: "node",
  title: "Node",
  runtime: "Node",
  environment: "local",
  rivals: RIVALS,
  workloads: Object.keys(WORKLOADS),
  metrics: ["perSecond", "cpuMicros"],
};

function under(environment: Environment, title: string, workloads: readonly string[]): Section {
  return { ...NODE, id: environment, environment, title, workloads, metrics: ["perSecond"] };
}

function through(id: string, builder: Builder, workloads: readonly string[]): Section {
  return { ...NODE, id, title: builder, builder, workloads, rivals: ["pg", "Drizzle's driver"] };
}

export const SECTIONS: readonly Section[] = [
  NODE,
  { ...NODE, id: "memory", metrics: ["peakMb"] },
  { ...NODE, id: "deno", title: "Deno", runtime: "Deno" },
  { ...NODE, id: "bun", title: "Bun", runtime: "Bun", rivals: [...RIVALS, "Bun.sql"] },
  under("distance", "At 1 ms distance", TYPICAL),
  // By default, Drizzle's driver stops pipelining behind a pooler, so it is measured with and without pipelining.
  {
    ...under("pgbouncer", "Through PgBouncer", TYPICAL),
    rivals: [...RIVALS, "Drizzle's, no pipeline"],
  },
  under("fsync", "Logged tables, fsync on", ["insert", "update", "transaction"]),
  under("overload", "Overloaded machine", READS),
  {
    ...NODE,
    id: "workerd",
    title: "workerd",
    runtime: "workerd",
    rivals: ["postgres.js", "pg", "Drizzle's driver"],
    workloads: Object.keys(REQUESTS),
    metrics: ["cpuMicros", "peakMb"],
  },
  through("kysely", "Kysely", TYPICAL),
  through("drizzle", "Drizzle", TYPICAL),
  through("drizzle-prepared", "Drizzle, prepared", READS),
];
