/** One primary with a replica 50 ms behind it, for all tests of this folder. */

import type { TestProject } from "vitest/node";
import { startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** The ports of the primary and of its replica; none where no cluster can be had. */
    toolPorts: readonly number[];
  }
}

/** What vitest calls before the first of these tests, and what it calls after the last. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const missing = whyNoCluster();
  if (missing) {
    console.error(missing);
    project.provide("toolPorts", []);
    return () => Promise.resolve();
  }
  const cluster = await startCluster({
    replicas: 1,
    settings: {
      recovery_min_apply_delay: "50ms",
      // Tells of each statement which server ran it, whatever the library under test says.
      shared_preload_libraries: "pg_stat_statements",
    },
  });
  await cluster.primary.query("create extension pg_stat_statements");
  project.provide("toolPorts", cluster.nodes.map(({ port }) => port));
  return () => cluster.stop();
}
