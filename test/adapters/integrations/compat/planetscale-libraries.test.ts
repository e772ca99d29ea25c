/** Drizzle, Kysely and Prisma's adapter over PlanetScale's driver and over its drop-in; the drop-in in each runtime. */

import * as driver from "@planetscale/database";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { build } from "esbuild";
import { describe, expect, onTestFinished, test } from "vitest";
import { Client, createFetch } from "../../../../adapters/integrations/compat/planetscale/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { ROOT, run } from "../../../../scripts/step.ts";
import { until } from "../../../support/cluster/wait.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { IS_MYSQL, whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import { LIBRARIES, type Library, type Open, SCHEMA } from "./planetscale-programs.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

/** The messages of an error and of its causes. */
function messagesOf(error: unknown): string[] {
  if (!(error instanceof Error)) return [];
  return [error.message, ...messagesOf(error.cause)];
}

async function journey(library: Library): Promise<unknown[]> {
  const first = [await library.migrate(), await library.addUser("a"), await library.addUser("b")];
  const duplicate = await library.addUser("a").then(() => expect.unreachable(), messagesOf);
  // Each transaction goes on when all three are open. One is rolled back.
  let opened = 0;
  const allOpen = (isGivenUp: boolean) => async (): Promise<void> => {
    opened++;
    await until(() => opened === 3, { what: "three transactions" });
    if (isGivenUp) throw new Error("given up");
  };
  const overlapping = await Promise.all(
    [false, true, false].map((one) =>
      library.addPosts(String(one), allOpen(one)).catch(messagesOf)
    ),
  );
  // MariaDB lacks the subqueries of relational queries.
  return [first, duplicate, overlapping, IS_MYSQL && await library.usersWithPosts()];
}

describe.skipIf(missing)(`holdfast/compat/planetscale ${missing ?? ""}`, () => {
  const ground = planetscaleGround();
  const query = (text: string) => ground.pair.primary.query(text);
  const overDriver = (open: Open, url = ground.double.url()): Library =>
    open(new driver.Client({ url }), { url });
  const overDropIn = (open: Open, url = ground.double.url()): Library =>
    open(new Client({ url }), { url, fetch: createFetch() });

  async function reset(): Promise<void> {
    ground.double.forget();
    await query("use app");
    await query(
      "drop table if exists users, posts, __drizzle_migrations, kysely_migration, kysely_migration_lock",
    );
    ground.double.log.length = 0;
  }

  test.each(Object.entries(LIBRARIES))("%s gives the answers of the driver", async (_, open) => {
    const found = [];
    for (const library of [overDriver(open), overDropIn(open)]) {
      await reset();
      const answers = await journey(library);
      const posts = await query("select title from posts");
      found.push({ answers, posts, requests: ground.double.log.length });
    }
    expect(found[1]).toEqual(found[0]);
    expect(found[1]?.posts).toEqual(Array(4).fill({ title: "false" }));
    expect(JSON.stringify(found[1]?.answers[1])).toMatch(/Duplicate entry|UniqueConstraint/);
  });

  describe.each(["@planetscale/database", "planetscale-database-2"])("with %s", (version) => {
    /** Version 2 takes no values, and so does not work under the libraries. */
    async function bundle(main: string): Promise<string> {
      const contents = `import * as all from "./adapters/integrations/compat/planetscale/mod.ts";
        import { findHoldfastError } from "./mod.ts";
        const url = ${JSON.stringify(ground.double.url())}, client = new all.Client({ url });
        async function work() {
          const connection = all.connect({ url });
          await connection.execute("set @a = 'é'");
          const text = "select @a as a", asArray = { as: "array" };
          const failure = (one) => one.catch((error) => error);
          const error = await failure(client.transaction((tx) => tx.execute("select * from absent")));
          return [
            (await ("format" in all ? connection.execute(text, null, asArray) : connection.execute(text, asArray))).rows,
            (await client.transaction((tx) => tx.execute("select 'b' as b"))).rows,
            error instanceof all.DatabaseError && findHoldfastError(error).sqlState,
            await client.execute("select ? as c", ["c"]).then(({ rows }) => rows, ({ message }) => message),
          ];
        }
        ${main}`;
      const { outputFiles } = await build({
        stdin: { contents, resolveDir: ROOT },
        alias: { "@planetscale/database": version },
        bundle: true,
        write: false,
        format: "esm",
        target: "es2022",
      });
      return outputFiles[0]?.text ?? "";
    }
    const withValues = version.endsWith("2")
      ? expect.stringContaining("not supported")
      : [{ c: "c" }];
    const expected = [[["é"]], [{ b: "b" }], "1146", withValues];

    test("a script gets its answers in Node, Deno and Bun, and exits with a transaction open", async () => {
      const folder = mkdtempSync(join(tmpdir(), "holdfast-compat-"));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const file = join(folder, "script.mjs");
      writeFileSync(
        file,
        await bundle(`console.log(JSON.stringify(await work()));
          await client.connection().execute("begin");`),
      );
      const bin = (name: string): string => join(ROOT, "node_modules/.bin", name);
      const deno = [bin("deno"), "run", "--no-prompt", "--allow-net=127.0.0.1", "--allow-env"];
      for (const [program = "", ...flags] of [[process.execPath], deno, [bin("bun")]]) {
        const { stdout, stderr } = await run(program, [...flags, file]);
        expect([stderr, JSON.parse(stdout)]).toEqual(["", expected]);
      }
      // The idle timeout would have sent a ROLLBACK.
      expect(ground.double.log.at(-1)).toBe("begin");
    });

    test("requests of a Worker share a Client, and a Connection", async () => {
      const text = await bundle(`const shared = all.connect({ url });
        export default { async fetch({ url }) {
          if (url.endsWith("/work")) return Response.json(await work());
          return Response.json((await shared.execute(url.endsWith("/set") ? "set @s = 's'" : "select @s as s")).rows);
        } };`);
      await using worker = await startWorkerd({ entry: { text }, nodeCompat: false });
      const ask = async (path: string): Promise<unknown> => (await worker.fetch(path)).json();
      expect(await Promise.all(["/work", "/work", "/work"].map(ask))).toEqual(
        Array(3).fill(expected),
      );
      expect([await ask("/set"), await ask("/get")]).toEqual([[], [{ s: "s" }]]);
      expect(worker.takeLogs()).toEqual([]);
    });
  });

  test("in a restart each library has fewer failed calls than on the driver, and no lost or doubled write", async () => {
    const MAX_FAILURES = 5;
    await reset();
    for (const text of SCHEMA) await query(text);
    let isOver = false;
    function keepWriting(name: string, write: (key: string) => Promise<unknown>) {
      const done: string[] = [], failed = new Map<string, unknown>();
      const ended = (async () => {
        for (let at = 0; !isOver && failed.size < MAX_FAILURES; at++) {
          const key = `${name} ${at}`;
          await write(key).then(() => done.push(key), (error: unknown) => failed.set(key, error));
        }
      })();
      return { done, failed, ended };
    }
    const writersOf = (side: string, over: typeof overDriver) =>
      Object.entries(LIBRARIES).flatMap(([name, open]) => {
        const library = over(open);
        // Prisma's adapter never settles a transaction whose BEGIN fails.
        const isStuck = name === "Prisma" && over === overDriver;
        return [
          keepWriting(`${side} ${name} user`, library.addUser),
          ...isStuck ? [] : [keepWriting(`${side} ${name} post`, library.addPosts)],
        ];
      });
    const plain = writersOf("driver", overDriver), waiting = writersOf("drop-in", overDropIn);
    const all = [...plain, ...waiting];
    try {
      await until(() => all.every(({ done }) => done.length > 0), { what: "first writes" });
      await ground.pair.primary.stop();
      await Promise.all(plain.map(({ ended }) => ended));
      await ground.pair.primary.start();
      const before = waiting.map(({ done }) => done.length);
      await until(() => waiting.every(({ done }, at) => done.length > (before[at] ?? 0) + 1), {
        what: "writes after the restart",
      });
    } finally {
      isOver = true;
      await Promise.all(all.map(({ ended }) => ended));
    }
    const rows = await query(
      "select name as k, 1 as is_whole from app.users union all " +
        "select title, count(*) = 2 from app.posts group by title",
    );
    expect(rows.filter((row) => Number(row["is_whole"]) !== 1)).toEqual([]);
    const stored = new Set(rows.map(({ k }) => k));
    for (const { done, failed } of waiting) {
      // Only the call that was running can fail.
      expect(failed.size).toBeLessThanOrEqual(1);
      expect(done.filter((key) => !stored.has(key))).toEqual([]);
      for (const [key, error] of failed) {
        if (stored.has(key)) expect(findHoldfastError(error)?.executed).not.toBe("no");
        expect(findHoldfastError(error)?.sqlState).not.toBe("1062");
      }
    }
  });
});
