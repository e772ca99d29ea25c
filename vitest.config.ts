import { defineConfig, type ViteUserConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { LAYERS } from "./oxlint.config.ts";

/** Starts the slow suites first. By default small files start last, and these would then run alone for minutes. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isLong = ({ moduleId }: TestSpecification): boolean =>
      /\/test\/(soak|matrix|faults|chaos|platforms)\//.test(moduleId);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

/** The core's tests. `npm test` runs these and `ON_SERVERS`, the essential tests against real servers. */
const USUAL: readonly string[] = [
  `test/{${LAYERS.join(",")},scenario}/**/*.test.ts`,
  "test/house/{globals,layers,lint,names,summary,superuser}.test.ts",
  "test/*.test.ts",
];
const ON_SERVERS: readonly string[] = [
  "test/contract/postgres.test.ts",
  "test/faults/{ambiguous,failover,old-primary}.test.ts",
  "test/tools/failover.test.ts",
];
const OF_TOOLS = "test/tools/**/*.test.ts";
const OF_DRIZZLE_1 = "test/drizzle/v1/*.test.ts";

const config: ViteUserConfig = defineConfig({
  test: {
    environment: "node",
    setupFiles: ["test/setup.ts"],
    pool: "forks",
    // A test file may start a whole PostgreSQL cluster; CI has two cores.
    maxWorkers: 2,
    sequence: { sequencer: LongestFirst },
    // These timeouts only catch hangs. They are not performance requirements.
    testTimeout: 60_000,
    hookTimeout: 120_000,
    watch: false,
    projects: [
      // No isolation: starting a worker per file would take longer than running most of these files.
      { extends: true, test: { name: "core", include: [...USUAL], isolate: false } },
      { extends: true, test: { name: "servers", include: [...ON_SERVERS] } },
      {
        extends: true,
        test: {
          name: "more",
          include: ["test/**/*.test.ts"],
          exclude: ["**/node_modules/**", ...USUAL, ...ON_SERVERS, OF_TOOLS, OF_DRIZZLE_1],
        },
      },
      {
        extends: true,
        resolve: { alias: { "drizzle-orm": "drizzle-orm-1" } },
        test: {
          name: "drizzle-1",
          include: [
            "test/drizzle/{drizzle,migration-files,planetscale,values}.test.ts",
            OF_DRIZZLE_1,
          ],
        },
      },
      {
        extends: true,
        test: {
          name: "tools",
          isolate: false,
          include: [OF_TOOLS],
          exclude: [...ON_SERVERS],
          globalSetup: ["test/tools/cluster.ts"],
        },
      },
    ],
  },
});

export default config;
