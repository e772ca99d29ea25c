/** Both entries in Node, Deno, Bun and workerd, and Neon's in Vercel's edge runtime. */

import { createInterface } from "node:readline";
import postgres from "postgres";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { bundleForEdge, startEdge } from "../../../support/edge-runtime.ts";
import { startWorkerd, type Workerd } from "../../../system/workerd/workerd.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import {
  type Double as Hyperdrive,
  startDouble as startHyperdrive,
} from "../../connectors/postgres/hyperdrive/double.ts";
import { SCHEMA } from "./runtime-programs.ts";
import { ask, NEON_WORKER, POSTGRES_WORKER, runScript } from "./runtime-start.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

function answerWith(errorName: string, list: unknown = [1, 2]): object {
  return {
    row: { n: 1, word: "é", list, at: 0, doc: { a: [1] } },
    committed: [{ n: 2 }],
    error: { name: errorName, code: "23505" },
    stored: [{ n: 2 }],
  };
}

const ONLY_POSTGRES = { described: [[25], ["n"]], copied: "2\n" };
const OF_POSTGRES = { ...answerWith("PostgresError"), ...ONLY_POSTGRES };
const OF_NEON = answerWith("NeonDbError");
const AROUND_DRIZZLE = ["object", "string"];
const CONCURRENT = 4;

describe.skipIf(missing)(`holdfast/compat ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(SCHEMA);
    double = await startDouble(cluster.primary.port);
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  /** Returns the session that holds the lock, until it commits or the test ends. */
  async function lockItems(): Promise<postgres.Sql> {
    const sql = postgres(cluster.primary.url(), { max: 1 });
    onTestFinished(() => sql.end());
    await sql`begin`;
    await sql`lock items`;
    return sql;
  }

  /** Makes requests overlap: a lock holds them in their transactions until all have arrived. */
  async function concurrently(request: () => Promise<unknown>): Promise<unknown[]> {
    const sql = await lockItems();
    const answers = Promise.all(Array.from({ length: CONCURRENT }, request));
    await until(
      async () => (await sql`select from pg_locks where not granted`).count === CONCURRENT,
      {
        what: "all requests to wait for the lock",
      },
    );
    await sql`commit`;
    return await answers;
  }

  describe.each(["Node", "Deno", "Bun"] as const)("in %s", (runtime) => {
    test.each([
      ["after end()", { ends: true }],
      ["without end()", {}],
      ["without end(), with max: 1", { options: { max: 1 } }],
    ])("a script with postgres() gets its answers, and exits %s", async (_, order) => {
      const url = cluster.primary.url();
      const { stdout, stderr } = await runScript(runtime, "postgres", { url, ...order });
      expect([JSON.parse(stdout), stderr]).toEqual([OF_POSTGRES, ""]);
    });

    test("a script with neon() gets its answers, and exits", async () => {
      const { stdout, stderr } = await runScript(runtime, "neon", double.options());
      expect([JSON.parse(stdout), stderr]).toEqual([OF_NEON, ""]);
    });

    test("neon() follows Drizzle's parsers", async () => {
      const { stdout } = await runScript(runtime, "neon", { ...double.options(), isDrizzle: true });
      expect(JSON.parse(stdout)).toEqual(AROUND_DRIZZLE);
    });

    test("a script that listens keeps running until end()", async () => {
      const script = runScript(runtime, "listen", { url: cluster.primary.url() });
      const replies: Record<string, string> = { listening: "first", first: "end" };
      for await (const line of createInterface(script.child.stdout!)) {
        if (line in replies) await cluster.primary.query(`notify news, '${replies[line]}'`);
      }
      expect(await script).toEqual({ stdout: "listening\nfirst\nend\n", stderr: "" });
    });
  });

  describe("postgres() in workerd", () => {
    let proxy: TcpProxy;
    let hyperdrive: Hyperdrive;
    let place: Workerd;
    let url: string;
    beforeAll(async () => {
      proxy = await startProxy(cluster.primary.port);
      hyperdrive = await startHyperdrive(cluster.primary.port);
      url = proxy.via(cluster.primary.url());
      place = await startWorkerd({
        entry: POSTGRES_WORKER,
        bindings: { URL: url },
        hyperdrives: { HYPERDRIVE: hyperdrive.connectionString },
      });
    });
    afterAll(async () => {
      await place?.dispose();
      await hyperdrive?.close();
      await proxy?.close();
    });

    const WITHOUT_TYPES = { options: { max: 5, fetch_types: false } };
    const WITH_ARRAY_TEXT = { ...answerWith("PostgresError", "{1,2}"), ...ONLY_POSTGRES };

    describe.each([
      ["in every request, with waitUntil(sql.end())", "/", { ends: true }, OF_POSTGRES],
      ["in every request, without end()", "/", {}, OF_POSTGRES],
      ["with max: 1 and end()", "/", { options: { max: 1 }, ends: true }, OF_POSTGRES],
      ["with max: 1, without end()", "/", { options: { max: 1 } }, OF_POSTGRES],
      ["with fetch_types: false", "/", { ...WITHOUT_TYPES, ends: true }, WITH_ARRAY_TEXT],
      ["through Hyperdrive, with end()", "/hyperdrive", { ends: true }, OF_POSTGRES],
      [
        "through Hyperdrive, with fetch_types: false",
        "/hyperdrive",
        WITHOUT_TYPES,
        WITH_ARRAY_TEXT,
      ],
      ["at module level", "/module", {}, OF_POSTGRES],
      ["at module level, with max: 1", "/module-max-1", {}, OF_POSTGRES],
    ])("%s", (_, path, order, answer) => {
      const request = () => ask(place, path, { url, ...order });

      test("serves one request after another, and leaves no connection open", async () => {
        expect([await request(), await request()]).toEqual([answer, answer]);
        await until(() => proxy.open === 0, { what: "the connections to close" });
        expect(place.takeLogs()).toEqual([]);
      });

      test("serves concurrent requests", async () => {
        expect(await concurrently(request)).toEqual(Array(CONCURRENT).fill(answer));
        expect(place.takeLogs()).toEqual([]);
      });
    });

    test("end() leaves the sessions of a request's other tags alone, and passes none on", async () => {
      expect(await ask(place, "/tenants", { url, options: { max: 1 } })).toEqual([
        null,
        "ann",
        "cy",
      ]);
      await until(() => proxy.open === 0, { what: "the connections to close" });
      expect(place.takeLogs()).toEqual([]);
    });

    test("a request does not look for its connections among those of ended tags", async () => {
      const request = () => ask(place, "/count-asked", { url, options: { max: 3 } });
      expect([await request(), await request(), await request()]).toEqual([0, 0, 0]);
    });

    test("end({ timeout: 0 }) does not wait for a running statement", async () => {
      await lockItems();
      let code: unknown;
      // With options of its own it has a client of its own.
      ask(place, "/end-at-once", { url, options: { max: 2 } }).then(
        (answer) => code = answer,
        (error) => code = error,
      );
      expect(await until(() => code, { what: "end() to resolve" })).toBe("CONNECTION_DESTROYED");
    });
  });

  describe.each([["with", true], ["without", false]])(
    "neon() in workerd %s nodejs_compat",
    (_, nodeCompat) => {
      let place: Workerd;
      beforeAll(async () => {
        const bindings = { URL: double.options().url };
        place = await startWorkerd({ entry: NEON_WORKER, nodeCompat, bindings });
      });
      afterAll(() => place?.dispose());

      test.each([["in every request", "/"], ["at module level", "/module"]])(
        "%s serves concurrent requests, and a later one",
        async (_, path) => {
          const request = () => ask(place, path, double.options());
          expect([...await concurrently(request), await request()])
            .toEqual(Array(CONCURRENT + 1).fill(OF_NEON));
          expect(place.takeLogs()).toEqual([]);
        },
      );

      // It is the last, because Drizzle changes the parsers of the isolate.
      test("follows Drizzle's parsers", async () => {
        expect(await ask(place, "/", { ...double.options(), isDrizzle: true }))
          .toEqual(AROUND_DRIZZLE);
      });
    },
  );

  test("neon() gets its answers in Vercel's edge runtime, from the default endpoint", async () => {
    const code = await bundleForEdge(
      `import { neon } from "../../../../adapters/integrations/compat/neon/mod.ts";
      import { neonProgram } from "./runtime-programs.ts";
      import { typesAroundDrizzle } from "./runtime-drizzle.ts";
      self.runDrizzle = () => typesAroundDrizzle(neon(process.env.URL)).then(JSON.stringify);
      self.run = () => neonProgram(neon(process.env.URL)).then(JSON.stringify);`,
      import.meta.dirname,
    );
    const edge = startEdge(code, {
      env: { URL: double.options().url },
      hosts: { "api.local": double.port },
    });
    const request = async () => JSON.parse(await edge.evaluate("run()"));
    expect([await request(), await request()]).toEqual([OF_NEON, OF_NEON]);
    expect(JSON.parse(await edge.evaluate("runDrizzle()"))).toEqual(AROUND_DRIZZLE);
  });
});
