/**
 * The bench's command line.
 *
 * @module
 */

import { parseArgs } from "node:util";
import { FEATURES } from "./features/features.ts";
import { type Runtime, RUNTIMES } from "./runtimes.ts";
import { SECTIONS } from "./workloads/sections.ts";

/** The name of a benchmark, as given to `--only`. */
export type BenchmarkName =
  | "core"
  | "slow"
  | "edge"
  | "worker"
  | "cpu"
  | "snapshot"
  | "startup"
  | "workloads"
  | "features"
  | "round-trips"
  | "drop-in"
  | "restart"
  | "failover"
  | "streams";

/** Filters for the benchmarks `workloads`, `features` and `streams`. An absent filter selects the default set. */
export interface BenchFilters {
  readonly runtimes?: readonly Runtime[] | undefined;
  readonly sections?: readonly string[] | undefined;
  readonly workloads?: readonly string[] | undefined;
  /** The commit whose holdfast is measured in place of the working tree's. */
  readonly commit?: string | undefined;
}

/** The options of a run. */
export interface BenchOptions extends BenchFilters {
  /** Print nothing but one JSON object at the end. */
  readonly json: boolean;
  /** Run fewer and shorter rounds, as a smoke test. The results are too noisy to quote. */
  readonly quick: boolean;
  readonly parts: readonly BenchmarkName[];
}

/** The parsed command line: options for a run, a request for help, or a usage error. */
export type BenchCommand =
  | { readonly kind: "run"; readonly options: BenchOptions }
  | { readonly kind: "help" }
  | { readonly kind: "wrong"; readonly message: string };

/** Every benchmark, in the order in which they run. */
export const PARTS: readonly BenchmarkName[] = [
  "core",
  "slow",
  "edge",
  "worker",
  "cpu",
  "snapshot",
  "startup",
  "workloads",
  "features",
  "round-trips",
  "drop-in",
  "restart",
  "failover",
  "streams",
];

const SECTION_IDS = SECTIONS.map(({ id }) => id);
const WORKLOAD_TITLES = [
  ...new Set([
    ...SECTIONS.flatMap(({ workloads }) => workloads),
    ...FEATURES.map(({ title }) => title),
  ]),
];

export const HELP: string = `Usage: npm run bench -- [options]

Compares holdfast with its alternatives:

  core        microseconds that holdfast's core adds to a query over a connector that does nothing,
              beside cockatiel and opossum
  slow        reads from three replicas one of which responds 50 ms late, with each balancing
              strategy, beside a plain round robin
  edge        requests to a Worker (workerd) whose database is 12 ms away: by a connection per request,
              a pool object, Neon's HTTP
  worker      a Worker (workerd) with holdfast, postgres.js and pg: round trips of five kinds of request, time
              of a fresh isolate to its first row and of a later request, bundle size; the first row also with
              TLS at 5, 20 and 80 ms, and beside Neon's driver. Also named cold
  cpu         CPU time of the README's Worker (workerd) for a first request, a warm one, and one that waits 14 s for
              a restart, beside pg
  snapshot    CPU time of a Worker's cold start (workerd), with and without a start-up snapshot: start-up and first
              read with SCRAM, beside postgres.js and pg. Needs Linux
  startup     time from a cold start to the first row, beside postgres.js: with Node's compile cache, Bun's bytecode,
              and minified by Cloudflare's Vite plugin, which it installs from npm into a temporary folder
  workloads   fifteen kinds of reads, writes and transactions on Node, Deno and Bun, beside postgres.js, pg,
              Drizzle's driver and Bun.sql: rate, CPU time, peak memory; some also at a distance, through PgBouncer,
              with fsync, under overload, in workerd, and through Kysely and Drizzle
  features    CPU time of one operation of each feature at three sizes, beside the driver that a user would otherwise
              take: Neon, PlanetScale, query builders, the HTTP API, COPY, values, tenants, keys, runtimes. Needs Linux
  round-trips round trips of reads, inserts and a transaction that start together, with TLS and SCRAM, for a new client
              and a warm one: holdfast's three entries beside pg and postgres.js. Needs Linux
  drop-in     holdfast/compat/postgres beside postgres.js 3 with only the import changed: rate and CPU time, on
              loopback and at 5 ms
  restart     failed requests while a single server is off for 12 s, with a new isolate (workerd) for each request:
              with a Durable Object, KV and no store, beside pg and postgres.js
  failover    time from the primary's SIGKILL or SIGSTOP to the next acknowledged write, and the pause of
              a planned switchover, beside pgpool-II and postgres.js with several hosts
  streams     ten million rows streamed, copied in and copied out: rate and memory, beside postgres.js and
              pg-copy-streams; also with a slow consumer, and beside one million

All but core start PostgreSQL servers in a temporary folder. Interleaved rounds; medians with their range.

  --json          print one JSON object at the end and nothing else
  --quick         fewer and shorter rounds: a smoke test, too noisy to quote; features only at the small size
  --only <part>   one of the parts above; may be given several times
  --runtime <r>   workloads and streams: node, deno or bun; may be given several times
  --section <s>   workloads: one of these; may be given several times
                  ${SECTION_IDS.join(", ")}
  --workload <w>  workloads and features: a row of their tables, in lower case; may be given several times
  --commit <c>    workloads: measure the holdfast of this commit by today's method
  --help          this text

Exits 0 when every figure was measured, even if it misses its aim; 1 when one was not; 2 for an invalid option.
`;

/** Reads the arguments after the program's name. */
export function parse(argv: readonly string[]): BenchCommand {
  try {
    const { values } = parseArgs({
      args: [...argv],
      options: {
        json: { type: "boolean", default: false },
        quick: { type: "boolean", default: false },
        only: { type: "string", multiple: true },
        runtime: { type: "string", multiple: true },
        section: { type: "string", multiple: true },
        workload: { type: "string", multiple: true },
        commit: { type: "string" },
        help: { type: "boolean", short: "h", default: false },
      },
    });
    if (values.help) return { kind: "help" };
    const options: BenchOptions = {
      json: values.json,
      quick: values.quick,
      parts: selectValues("--only", values.only?.map(resolveAlias), PARTS) ?? PARTS,
      runtimes: selectValues("--runtime", values.runtime, RUNTIMES),
      sections: selectValues("--section", values.section, SECTION_IDS),
      workloads: selectValues("--workload", values.workload, WORKLOAD_TITLES),
      commit: values.commit,
    };
    return { kind: "run", options };
  } catch (error) {
    return { kind: "wrong", message: error instanceof Error ? error.message : String(error) };
  }
}

/** Returns the members of `allowed` that `values` names in lower case. Throws for any other value. */
function selectValues<T extends string>(
  flag: string,
  values: readonly string[] | undefined,
  allowed: readonly T[],
): readonly T[] | undefined {
  if (values === undefined) return undefined;
  const names = allowed.map((name) => name.toLowerCase());
  const wrong = values.find((value) => !names.includes(value));
  if (wrong === undefined) return allowed.filter((name) => values.includes(name.toLowerCase()));
  throw new Error(`${flag} is ${JSON.stringify(wrong)}, but must be one of ${names.join(", ")}`);
}

/** Resolves `cold`, an alias of the `worker` benchmark. */
function resolveAlias(value: string): string {
  return value === "cold" ? "worker" : value;
}
