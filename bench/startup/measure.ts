/**
 * The `startup` benchmark measures what shortens a cold start, for the packed holdfast and for postgres.js.
 *
 * @module
 */

import { installPacked } from "../../test/package/packed.ts";
import { startCluster } from "../../test/support/cluster/mod.ts";
import { type Figure, figureOf } from "../figure.ts";
import { interleave } from "../rounds.ts";
import { processSetups } from "./processes.ts";
import type { Setup } from "./setup.ts";
import { VITE_PACKAGES, viteSetups } from "./vite.ts";

/** The size of a run of this benchmark. */
export interface StartupEffort {
  readonly rounds: number;
}

/** The result of one set-up. */
export interface Start extends Omit<Setup, "start"> {
  readonly firstRowMs: Figure;
}

/** This benchmark's section of the JSON output. */
export interface StartupReport extends StartupEffort {
  readonly packages: string;
  readonly starts: readonly Start[];
}

/** Builds all programs, and starts them in interleaved rounds. */
export async function measureStartup({ rounds }: StartupEffort): Promise<StartupReport> {
  using project = await installPacked(["postgres-4"]);
  await using cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
  await using resources = new AsyncDisposableStack();
  const { primary, replicas: [replica = primary] } = cluster;
  await primary.query("create table visits ()");
  const urls = { DATABASE_URL: primary.url(), REPLICA_URL: replica.url() };
  const setups = [
    ...await processSetups(project.folder, urls.DATABASE_URL),
    ...await viteSetups(project.folder, urls, resources),
  ];
  const contestants = setups.map((setup) => ({ name: nameOf(setup), measure: setup.start }));
  // An untimed round fills the compile caches and starts the Durable Objects.
  await interleave(contestants, 1);
  const tally = await interleave(contestants, rounds);
  const starts = setups.map(({ title, driver, bytes }) => ({
    title,
    driver,
    bytes,
    firstRowMs: figureOf(tally, nameOf({ title, driver }), (ms) => ms),
  }));
  return { rounds, packages: VITE_PACKAGES, starts };
}

function nameOf({ title, driver }: Pick<Setup, "title" | "driver">): string {
  return `${title}: ${driver}`;
}
