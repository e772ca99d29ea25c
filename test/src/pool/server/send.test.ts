/** A program's own `run` gets the statements and their options, however it wraps a built-in connection. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Connection, createHoldfast, type RunOptions } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

type Wrap = (inner: Connection, run: Connection["run"]) => Connection;

const WRAPS: Record<string, Wrap> = {
  assignment: (inner, run) => Object.assign(inner, { run }),
  proxy: (inner, run) =>
    new Proxy(inner, {
      get(target, name) {
        const member: unknown = name === "run" ? run : Reflect.get(target, name);
        return typeof member === "function" ? member.bind(target) as unknown : member;
      },
    }),
  spread: (inner, run) => ({
    ...inner,
    usable: true,
    run,
    inspect: () => inner.inspect(),
    destroy: () => inner.destroy(),
    close: () => inner.close(),
  }),
};

describe.skipIf(missing)(`a wrapped connection ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
  });
  afterAll(() => cluster?.stop());

  test.each(Object.entries(WRAPS))(
    "by %s gets the options of each kind of call",
    async (name, wrap) => {
      const seen = new Map<string, RunOptions>();
      const builtIn = postgres(cluster.primary.url());
      const connect = async (): Promise<Connection> => {
        const inner = await builtIn.connect({ timeoutMs: 10_000 });
        const run = inner.run.bind(inner);
        return wrap(inner, (text, params, options) => {
          seen.set(text, options);
          return run(text, params, options);
        });
      };
      await using db = createHoldfast({
        endpoints: [{ id: "a", role: "primary", connector: { ...builtIn, connect } }],
      });
      await db.tokens.prepare();
      await db.execute(`create table ${name} (n int)`);
      const options = { rowMode: "array", prepare: false } as const;
      const insert = `insert into ${name} values (4) returning n`;
      await using reserved = await db.reserve();
      const results = [
        await db.query("select 1", [], options),
        await db.transaction(async (tx) => {
          // The first statement may go together with BEGIN.
          await tx.query("select");
          return await tx.query("select 2", [], options);
        }),
        await reserved.query("select 3", [], { rowMode: "array" }),
        await db.query(insert, [], { ...options, idempotencyKey: name }),
        ...await db.batch(["select 5"], options),
      ];
      expect(results.map(({ rows }) => rows)).toEqual([[[1]], [[2]], [[3]], [[4]], [[5]]]);
      expect(seen.get("select 3")).toMatchObject({ rowMode: "array" });
      for (const text of ["select 1", "select 2", insert]) {
        expect(seen.get(text)).toMatchObject({ rowMode: "array", mayStay: false });
      }
    },
  );
});
