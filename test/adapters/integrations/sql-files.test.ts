/** Every way to run a file's text, on files as editors and pg_dump write them. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import postgres from "../../../adapters/integrations/compat/postgres/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

const DUMP = `\uFEFF--
-- PostgreSQL database dump
--

\\restrict k3y

SET statement_timeout = 0;
SELECT pg_catalog.set_config('search_path', '', false);
INSERT INTO public.notes VALUES ('
\\restrict k3y');
RESET ALL;

\\unrestrict k3y

`.replaceAll("\n", "\r\n");

describe.skipIf(whyNoCluster())(`a file's text ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, db: Holdfast, pool: Pool, sql: ReturnType<typeof postgres>;
  const notes = async () => (await db.query("select body from notes")).rows.map(({ body }) => body);

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.migrate("create table notes (body text)");
    db = connect(cluster.primary.url());
    pool = new Pool({ connectionString: cluster.primary.url() });
    sql = postgres(cluster.primary.url());
  });
  afterAll(async () => {
    await Promise.all([db.close(), pool.end(), sql.end()]);
    await cluster[Symbol.asyncDispose]();
  });
  beforeEach(async () => void await db.execute("delete from notes"));

  describe.each<[string, (text: string) => PromiseLike<unknown>]>([
    ["db.execute()", (text) => db.execute(text)],
    ["tx.query()", (text) => db.transaction((tx) => tx.query(text))],
    ["script()", (text) => db.reserve((connection) => connection.script(text))],
    ["holdfast/pg", (text) => pool.query(text)],
    ["sql.unsafe()", (text) => sql.unsafe(text)],
    ["sql.unsafe() in a transaction", (text) => sql.begin((tx) => tx.unsafe(text))],
  ])("in %s", (_, run) => {
    test("a dump runs, and its strings stay", async () => {
      await run(DUMP);
      expect(await notes()).toEqual(["\r\n\\restrict k3y"]);
    });

    test("a single statement, a comment and nothing run", async () => {
      for (const text of ["insert into notes values ('a')", "-- b\r\n", "", ";"]) {
        await run(`\uFEFF${text}`);
      }
      expect(await notes()).toEqual(["a"]);
    });

    test("an error has its position in the file", async () => {
      const text = "\uFEFF\\restrict k\nselect nothing";
      await expect(run(text)).rejects.toSatisfy(({ position }) =>
        Number(position) === text.indexOf("nothing") + 1
      );
    });

    test("a command of psql is a syntax error that names it, and nothing runs", async () => {
      const error = await run("insert into notes values ('a'); commit;\n\\set ON_ERROR_STOP on")
        .then(
          () => expect.unreachable(),
          (thrown: Error & { code: string; sqlState?: string }) => thrown,
        );
      expect(error.message).toContain("\\set in line 2 is a command of psql");
      expect(error.sqlState ?? error.code).toBe("42601");
      expect(await notes()).toEqual([]);
    });
  });

  test("a command of psql fails its transaction, as any syntax error", async () => {
    await expect(db.transaction(async (tx) => {
      await tx.query("insert into notes values ('a')");
      await tx.query("\\dt").catch(() => {});
    })).rejects.toThrow("rolled back");
    expect(await notes()).toEqual([]);
  });

  test("a batch takes empty items, and a key or a stream takes a byte order mark", async () => {
    const results = await db.batch(["", "\uFEFFinsert into notes values ('a')", "-- b"]);
    expect(results.map(({ rowsAffected }) => rowsAffected)).toEqual([0, 1, 0]);
    await db.tokens.prepare();
    for (let i = 0; i < 2; i++) {
      await db.execute("\uFEFFinsert into notes values ($1)", ["b"], { idempotencyKey: "once" });
    }
    expect(await Array.fromAsync(db.stream("\uFEFFselect body from notes"))).toEqual([
      { body: "a" },
      { body: "b" },
    ]);
  });
});
