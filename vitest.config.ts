import { globSync } from "node:fs";
import { join, matchesGlob } from "node:path";
import {
  defineConfig,
  type TestProjectInlineConfiguration,
  type ViteUserConfig,
} from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { WORKERS } from "./test/support/cluster/place.ts";
import { needsOwnProcess, needsPrograms } from "./test/support/needs.ts";
import { IS_SHORT, LONG_FILES } from "./test/support/short.ts";

const LONG =
  /\/test\/(system\/(soak|matrix|promises|faults|chaos|platforms|simulation)|package\/(docs|examples|next))\//;

/**
 * Starts each project's slow suites first. By default small files start last, and these would then run alone for
 * minutes. A project's files stay together, because a worker is only reused within a project.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => LONG.test(moduleId) ? 0 : 1;
    return (await super.sort(files)).toSorted((a, b) =>
      a.project.name.localeCompare(b.project.name) || rank(a) - rank(b)
    );
  }
}

/** The core's tests. `npm test` runs these, `ON_SERVERS`, and every other file that is quick. */
const OF_CORE = "test/{src,system/scenario}/**/*.test.ts";
/** The essential tests against real servers. */
const ON_SERVERS: readonly string[] = [
  "test/adapters/contract/postgres.test.ts",
  "test/system/faults/{ambiguous,failover,old-primary}.test.ts",
  "test/adapters/integrations/pg/tools/failover.test.ts",
];
/** The core's slower tests, which only `npm run test:all` runs. */
const SLOW_OF_CORE: readonly string[] = [
  "test/src/**/{server,pipelining}/*.test.ts",
  "test/src/pool/overload.test.ts",
];
/** Quick checks, although they run a tool or import a helper that can start a server. */
const QUICK_CHECKS: readonly string[] = [
  "test/package/{globals,lint}.test.ts",
  "test/package/docs/{reference,usual-ways}.test.ts",
  "test/package/latest/*.test.ts",
  "test/system/differential/allowed.test.ts",
  "test/system/{matrix,promises}/page.test.ts",
];
/** Slow, although their own text shows no program. */
const SLOW: readonly string[] = [
  ...SLOW_OF_CORE,
  "test/system/{simulation,soak}/**",
  "test/bench/**",
];
const OF_TOOLS = "test/adapters/integrations/pg/tools/**/*.test.ts";
const OF_DRIZZLE_1 = "test/adapters/integrations/drizzle/v1/*.test.ts";

const LEFT_OUT = IS_SHORT ? LONG_FILES : [];

/**
 * By default V8 collects the whole heap after every 64 MB of buffers and whenever a process is idle. That costs a
 * worker with a large heap up to two thirds of its CPU time. Tests that measure memory are isolated, and keep the defaults.
 */
const SHARED_WORKER = {
  isolate: false,
  execArgv: [
    "--external-memory-accounted-in-global-limit",
    "--no-memory-reducer",
    "--heap-growing-percent=200",
  ],
};

const cwd = import.meta.dirname;
const OF_SOURCE = new RegExp(`^${cwd.replaceAll(/\W/g, "\\$&")}/(?:src|adapters)/`);
const others = [
  ...globSync(SLOW_OF_CORE, { cwd }),
  ...globSync("test/**/*.test.ts", {
    cwd,
    exclude: ["**/node_modules", OF_CORE, ...ON_SERVERS, OF_TOOLS, OF_DRIZZLE_1, ...LEFT_OUT],
  }),
];

/** A new file that starts no program is in `npm test` without being listed, so that CI has no quick check of its own. */
function isQuick(file: string): boolean {
  const isAmong = (globs: readonly string[]): boolean =>
    globs.some((glob) => matchesGlob(file, glob));
  return isAmong(QUICK_CHECKS) ||
    !(isAmong(SLOW) || needsPrograms(join(cwd, file)));
}

/** Two projects: the files that need a process of their own, and those that share their worker. */
function projectsOf(name: string, files: readonly string[]): TestProjectInlineConfiguration[] {
  const isolated = files.filter((file) => needsOwnProcess(join(cwd, file)));
  const shared = files.filter((file) => !isolated.includes(file));
  return [
    { extends: true, test: { name: `${name}-isolated`, include: isolated } },
    { extends: true, test: { name: `${name}-shared`, include: shared, ...SHARED_WORKER } },
  ];
}

const config: ViteUserConfig = defineConfig({
  test: {
    environment: "node",
    setupFiles: ["test/support/setup.ts"],
    pool: "forks",
    maxWorkers: WORKERS,
    sequence: { sequencer: LongestFirst },
    // These timeouts only catch hangs. They are not performance requirements.
    testTimeout: 120_000,
    hookTimeout: 240_000,
    watch: false,
    // A Vite server remembers which modules Node loads. In a shared one, the core's choice would reach later projects.
    sharedViteServer: false,
    projects: [
      // No isolation: starting a worker per file would take longer than running most of these files.
      {
        extends: true,
        test: {
          name: "core",
          include: [OF_CORE],
          exclude: [...SLOW_OF_CORE],
          ...SHARED_WORKER,
          // Node loads holdfast's source itself, so `vi.mock` has no effect on it. Under Vite each use of an import calls a
          // getter, which slows the simulations.
          server: { deps: { external: [OF_SOURCE] } },
        },
      },
      { extends: true, test: { name: "servers", include: [...ON_SERVERS] } },
      ...projectsOf("quick", others.filter(isQuick)),
      ...projectsOf("slow", others.filter((file) => !isQuick(file))),
      {
        extends: true,
        resolve: { alias: { "drizzle-orm": "drizzle-orm-1" } },
        test: {
          name: "drizzle-1",
          include: [
            "test/adapters/integrations/drizzle/{dates,drizzle,migrate,migrate-mysql,migration-files,mysql-values,planetscale,scripted,values}.test.ts",
            OF_DRIZZLE_1,
          ],
        },
      },
      {
        extends: true,
        test: {
          name: "tools",
          ...SHARED_WORKER,
          include: [OF_TOOLS],
          exclude: [...ON_SERVERS],
          globalSetup: ["test/adapters/integrations/pg/tools/cluster.ts"],
        },
      },
    ],
  },
});

export default config;
