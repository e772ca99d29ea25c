import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { Hono } from "hono";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { hashToken } from "../../../../adapters/apps/http/mod.ts";
import type { Stats } from "../../../../mod.ts";
import {
  type Cluster,
  failoverGrants,
  startCluster,
  startProxy,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { type HttpApiFixture, startHttpApi } from "../http/fixture.ts";
import { type Environment, run, served, start, startInTerminal, whyNoTerminal } from "./process.ts";
import { CONTROLS, PRINTABLE } from "../../../support/controls.ts";
import { WORDING } from "../../../support/wording.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);
const noTerminal = whyNoTerminal();
if (noTerminal) console.error(noTerminal);

describe("npx holdfast, argument handling", () => {
  test.each([
    [["frobnicate"], 'no command "frobnicate"'],
    [["status", "--frob"], "--frob"],
    [["isolate"], "isolate needs an endpoint's name"],
    [["isolate", "a", "b"], 'isolate got an unexpected argument "b"'],
    [["status", "--yes"], "apply only to failover"],
    [["doctor", "--url", "postgres://db.invalid/shop"], "holdfast doctor <url>"],
    [["status", "--token", "hf_x"], "HOLDFAST_TOKEN"],
    [["status", "--token=hf_x"], "HOLDFAST_TOKEN"],
    [["status"], "HOLDFAST_URL"],
    [["status", "--url", "db.example.com"], "The URL is invalid"],
    [["status", "--url", "https://app:hush@db.example.com"], "contains a password"],
    [["status", "--url", "http://db.example.com"], "unencrypted"],
    [["status", "--url", "https://x", "--token-file", "/none"], "ENOENT"],
  ])("%j exits with 2 and a usage error", async (args, says) => {
    const isAboutUrl = args[2] !== undefined && !args.includes("--token-file");
    const { code, stdout, stderr } = await run(args, isAboutUrl ? { HOLDFAST_TOKEN: "x" } : {});
    expect(stderr).toContain(says);
    expect(stderr).not.toMatch(/hf_x|hush/);
    expect([code, stdout]).toEqual([2, ""]);
  });

  test("--help prints the usage and the exit codes", async () => {
    const { code, stdout } = await run(["--help"]);
    expect(code).toBe(0);
    expect(stdout).toContain("Usage: holdfast <command>");
    expect(stdout).toContain("Exit codes:");
  });

  test("token prints a token and the matching hash", async () => {
    const { code, stdout } = await run(["token", "--json"]);
    const { token, hash } = JSON.parse(stdout) as { token: string; hash: string }; // the command's
    expect(code).toBe(0);
    expect(token).toMatch(/^hf_[\w-]{43}$/);
    expect(await hashToken(token)).toBe(hash);
  });
});

describe("npx holdfast --json escapes control characters, and keeps the value", () => {
  const value = { endpoints: [{ id: CONTROLS, role: "primary" }], endpoint: {}, total: {} };
  const problem = { error: { code: "QUERY", message: CONTROLS, executed: "no" } };
  const events = `event: stats\ndata: {}\n\nevent: health\ndata: ${JSON.stringify(value)}\n\n`;
  const app = new Hono()
    .get("/events", (c) => c.body(events, 200, { "content-type": "text/event-stream" }))
    .post("/endpoints/wrong/isolate", (c) => c.json(problem, 400))
    .all("*", (c) => c.json(value));

  test.each([
    ["status", value],
    ["query select", value],
    ["release a", value],
    ["watch", value],
    ["isolate wrong", problem],
  ])("%s", async (args, expected) => {
    const api = await served(app);
    onTestFinished(() => api.close());
    const env = { HOLDFAST_URL: api.url, HOLDFAST_TOKEN: "x" };
    const running = start([...args.split(" "), "--json"], env);
    if (args === "watch") {
      await until(() => running.stdout().includes("\n"), { what: "an event" });
      running.child.kill();
    }
    const { stdout, stderr } = await running.ended;
    const [line = ""] = (stdout || stderr).split("\n");
    expect(line).toMatch(PRINTABLE);
    expect(JSON.parse(line)).toEqual(expected);
  });
});

describe("npx holdfast without an HTTP API at the URL", () => {
  test("a refused connection exits with 3 and names the URL", async () => {
    const gone = await served(new Hono());
    gone.close();
    const env = { HOLDFAST_URL: gone.url, HOLDFAST_TOKEN: "x" };
    const { code, stderr } = await run(["status"], env);
    expect([code, stderr]).toEqual([
      3,
      `holdfast: No response from ${gone.url} (ECONNREFUSED)\n`,
    ]);
  });

  test("another web server or a redirect exits with 3, and the redirect is not followed", async () => {
    const seen: string[] = [];
    const app = new Hono()
      .get("/other/stats", (c) => {
        seen.push(c.req.path);
        return c.text("hello");
      })
      .get("/moved/stats", (c) => c.redirect("/other/stats"));
    const other = await served(app);
    const env = { HOLDFAST_TOKEN: "x" };
    const plain = await run(["status", "--url", other.url], env);
    const moved = await run(["status", "--url", `${other.url}/moved/`], env);
    other.close();
    expect([plain.code, moved.code, seen]).toEqual([3, 3, []]);
    expect(plain.stderr).toContain("There is no holdfast HTTP API at");
    expect(moved.stderr).toContain("redirects to /other/stats");
  });
});

describe.skipIf(missing)(`npx holdfast over a real cluster ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let edge: HttpApiFixture;
  let place: { readonly url: string; close(): void };
  let env: Environment;
  let admin: Environment;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 2, synchronous: true });
    await cluster.primary.query("create table t (id int primary key, name text)");
    await cluster.primary.query("insert into t values (1, 'Ann'), (2, null), (3, E'\\x1b[31mred')");
    await cluster.waitCaughtUp();
    edge = await startHttpApi(cluster);
    const app = new Hono().route("/db", edge.app);
    place = await served(app);
    await edge.db.query("select 1");
    admin = { HOLDFAST_URL: `${place.url}/db`, HOLDFAST_TOKEN: edge.tokens.admin };
    env = { ...admin, HOLDFAST_TOKEN: edge.tokens.stats };
  });
  afterAll(async () => {
    place?.close();
    await edge?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  function idOf(place: number): string {
    return cluster.nodes[place]?.name ?? "";
  }

  test("status of a healthy cluster prints a table and exits with 0", async () => {
    const { code, stdout, stderr } = await run(["status"], env);
    expect([code, stderr]).toEqual([0, ""]);
    expect(stdout).toContain(`primary ${idOf(0)}, 3 of 3 endpoints get traffic`);
    expect(stdout).toMatch(new RegExp(`^${idOf(1)} +replica +healthy +100 `, "m"));
  });

  test("status --json prints the HTTP API's statistics", async () => {
    const { code, stdout } = await run(["status", "--json"], env);
    const { primary, endpoints } = JSON.parse(stdout) as Stats; // the contract's
    expect([code, primary, endpoints.length]).toEqual([0, idOf(0), 3]);
  });

  test("--token-file authenticates; an unknown token or a missing scope exits with 1", async () => {
    const folder = mkdtempSync(join(tmpdir(), "holdfast-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const file = join(folder, "token");
    writeFileSync(file, `${edge.tokens.stats}\n`);
    const url = env["HOLDFAST_URL"] ?? "";
    const from = ["--url", url, "--token-file", file];
    expect((await run(["status", ...from])).code).toBe(0);
    const forbidden = await run(["isolate", idOf(1), ...from]);
    expect([forbidden.code, forbidden.stderr]).toEqual([1, expect.stringContaining("403: ")]);
    const unknown = await run(["status"], { ...env, HOLDFAST_TOKEN: "hf_none" });
    expect([unknown.code, unknown.stderr]).toEqual([
      1,
      "holdfast: 401: the token is invalid or has expired\n",
    ]);
    const json = await run(["status", "--json"], { ...env, HOLDFAST_TOKEN: "hf_none" });
    expect(JSON.parse(json.stderr)).toMatchObject({ error: { code: "UNAUTHENTICATED" } });
  });

  test("query prints rows as text, with control characters escaped", async () => {
    const reader = { ...env, HOLDFAST_TOKEN: edge.tokens.read };
    const text = "select id, name from t where id >= $1 order by id";
    const { code, stdout, stderr } = await run(["query", text, "1"], reader);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/^3 rows, /)]);
    expect(stdout).toBe("id  name\n1   Ann\n2   null\n3   \\u001b[31mred\n");
    const json = await run(["query", "--json", text, "3"], reader);
    expect(JSON.parse(json.stdout)).toMatchObject({ rows: [{ id: 3, name: "\x1b[31mred" }] });
    const wrong = await run(["query", "select nothing from t"], reader);
    expect([wrong.code, wrong.stderr]).toEqual([1, expect.stringContaining("does not exist")]);
    const writer = { ...env, HOLDFAST_TOKEN: edge.tokens.write };
    const written = await run(["query", "update t set name = $1 where id = 1", "Bea"], writer);
    expect([written.code, written.stdout]).toEqual([0, ""]);
    expect(written.stderr).toMatch(/^1 row affected, /);
  });

  test("an isolated endpoint shows in watch and status, and can be released", async () => {
    const watching = start(["watch"], env);
    await until(async () => {
      // Until it follows: whatever happened before is not told.
      await run(["isolate", idOf(2)], admin);
      if (watching.stdout().includes("is isolated: by hand")) return true;
      await run(["release", idOf(2)], admin);
      return false;
    }, { what: "watch to tell of an isolated endpoint", timeoutMs: 60_000 });
    const { code, stdout } = await run(["status"], env);
    expect([code, stdout]).toEqual([1, expect.stringMatching(/ isolated /)]);
    const released = await run(["release", idOf(2)], admin);
    expect([released.code, released.stdout]).toEqual([
      0,
      `${idOf(2)} is released: ` +
      "it can receive calls again\n",
    ]);
    watching.child.kill("SIGINT");
    const ended = await watching.ended;
    expect([ended.code, ended.stderr]).toEqual([0, ""]);
    expect(ended.stdout).toMatch(/^\d{4}-.*Z .*adminer: isolate/m);
    const nobody = await run(["isolate", "nobody"], admin);
    expect([nobody.code, nobody.stderr]).toEqual([1, expect.stringContaining("404: ")]);
  });

  test("watch reconnects when its first stream breaks", async () => {
    await using proxy = await startProxy(Number(new URL(place.url).port));
    const watching = start(["watch"], { ...env, HOLDFAST_URL: proxy.via(`${place.url}/db`) });
    using child = watching.child;
    let stderr = "";
    child.stderr?.on("data", (chunk: Buffer) => stderr += chunk.toString());
    await until(() => {
      edge.db.isolate(idOf(2));
      edge.db.release(idOf(2));
      return watching.stdout().includes("is isolated");
    }, { what: "watch to show an event", timeoutMs: 60_000, everyMs: 200 });
    await proxy.behave({ kind: "refuse" });
    await until(() => stderr !== "", { what: "watch to notice" });
    expect(stderr).toContain("was lost: reconnecting");
  });

  test.skipIf(noTerminal)("watch in a terminal redraws within the terminal's width", async () => {
    const watching = startInTerminal(["watch"], env);
    await until(() => watching.stdout().split("ENDPOINT").length > 2, { what: "two drawings" });
    watching.child.stdin?.write("\x03");
    const { code } = await watching.ended;
    const lines = stripVTControlCharacters(watching.stdout()).split(/\r?\n/);
    expect(code).toBe(0);
    expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(100);
  });

  test("failover without a terminal or --yes exits with 2 and keeps the primary", async () => {
    const { code, stderr } = await run(["failover", idOf(1)], admin);
    expect([code, stderr]).toEqual([2, expect.stringContaining("pass --yes")]);
    expect(stderr).toMatch(new RegExp(`catches up with ${idOf(0)}`));
    expect(edge.db.stats().primary).toBe(idOf(0));
  });

  test.skipIf(noTerminal)("failover declined at the prompt keeps the primary", async () => {
    const asking = startInTerminal(["failover", idOf(1)], admin);
    await until(() => asking.stdout().includes("[y/N]"), { what: "the question" });
    asking.child.stdin?.write("no\r");
    const { code, stdout } = await asking.ended;
    expect([code, stdout]).toEqual([1, expect.stringContaining("Failover cancelled")]);
    expect(edge.db.stats().primary).toBe(idOf(0));
  });

  test("failover --yes makes another endpoint the primary", async () => {
    await cluster.grant(failoverGrants());
    const { code, stdout, stderr } = await run(["failover", idOf(1), "--yes"], admin);
    expect([code, stderr]).toEqual([0, ""]);
    expect(stdout).toContain(`${idOf(1)} ${WORDING.failoverIsDone}`);
    expect((await edge.db.execute("select pg_is_in_recovery() as is")).rows).toEqual([{
      is: false,
    }]);
    const again = await run(["failover", idOf(1), "--yes"], admin);
    expect([again.code, again.stderr]).toEqual([1, expect.stringContaining("already")]);
  });
});
