import { defineConfig, type ViteUserConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Starts the slow suites first. By default small files start last, and these would then run alone for minutes. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isLong = ({ moduleId }: TestSpecification): boolean =>
      /\/test\/system\/(soak|matrix|faults|chaos|platforms)\//.test(moduleId);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}

/** The core's tests. `npm test` runs these and `ON_SERVERS`, the essential tests against real servers. */
const USUAL: readonly string[] = [
  "test/{src,system/scenario}/**/*.test.ts",
  "test/package/{globals,layers,lint,names,summary,superuser}.test.ts",
  "test/support/*.test.ts",
];
const ON_SERVERS: readonly string[] = [
  "test/adapters/contract/postgres.test.ts",
  "test/system/faults/{ambiguous,failover,old-primary}.test.ts",
  "test/adapters/pg/tools/failover.test.ts",
];
/** The core's slower tests on real servers, which only `npm run test:all` runs. */
const OF_CORE_ON_SERVERS = "test/src/**/{server,pipelining}/*.test.ts";
const OF_TOOLS = "test/adapters/pg/tools/**/*.test.ts";
const OF_DRIZZLE_1 = "test/adapters/drizzle/v1/*.test.ts";

const config: ViteUserConfig = defineConfig({
  test: {
    environment: "node",
    setupFiles: ["test/support/setup.ts"],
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
      {
        extends: true,
        test: { name: "core", include: [...USUAL], exclude: [OF_CORE_ON_SERVERS], isolate: false },
      },
      { extends: true, test: { name: "core-on-servers", include: [OF_CORE_ON_SERVERS] } },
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
            "test/adapters/drizzle/{drizzle,migration-files,planetscale,values}.test.ts",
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
          globalSetup: ["test/adapters/pg/tools/cluster.ts"],
        },
      },
    ],
  },
});

export default config;
