/**
 * The recipes of `docs/platforms.md`, unchanged, beside the packed package and over a primary and replicas that have
 * stopped replaying. Deno and Bun are real. Netlify is not installed, so small servers call its handler.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Running } from "../../adapters/apps/command/process.ts";
import { type Cluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { CERTIFICATE } from "../../system/workerd/certificate.ts";
import { installPacked, type PackedProject } from "../packed.ts";
import { blocksIn, isForDeno, isPlatformFile } from "./blocks.ts";
import { resetDatabase, startServers } from "./servers.ts";
import { commandsIn, responseOf, shell } from "./shell.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PAGE = "docs/platforms.md";
const DENO = "deno run --allow-net --allow-env";
const SUPABASE = "supabase/functions/users/index.ts";

const recipes = blocksIn(PAGE).filter(isPlatformFile);
/** Each recipe is a file, and begins with its name. */
const files = new Map(
  recipes.map(({ text, where }) => [/^\/\/ (\S+)\n/.exec(text)?.[1] ?? where, text]),
);

const STAND_INS = {
  // The recipe must not prolong an invocation, so a call of this `waitUntil` fails the request.
  "netlify.js": `
    import handler from "./netlify/functions/users.ts";
    const context = { waitUntil() { throw new Error("waitUntil was called"); } };
    export const fetch = (request) => handler(request, context);`,
  "netlify-node.js": `
    import { serve } from "@hono/node-server";
    import { fetch } from "./netlify.js";
    serve({ fetch, hostname: "127.0.0.1", port: Number(process.env.PORT) });`,
  "netlify-edge.js": `
    import { fetch } from "./netlify.js";
    Deno.serve(fetch);`,
};

test("the page has no recipe that is not run here", () => {
  expect([...files.keys()]).toEqual([
    "app.ts",
    "deno-app.ts",
    "bun-app.ts",
    SUPABASE,
    "netlify/functions/users.ts",
  ]);
});

describe.skipIf(missing)(`${PAGE} ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let project: PackedProject;

  beforeAll(async () => {
    project = await installPacked(["@hono/node-server"]);
    cluster = await startServers();
    const schema = blocksIn("docs/queries.md").find(({ text }) => text.startsWith("-- shop.sql"));
    await resetDatabase(cluster, schema?.text ?? "");
    for (const replica of cluster.replicas) await replica.query("select pg_wal_replay_pause()");
    for (const [name, text] of [...files, ...Object.entries(STAND_INS)]) {
      const file = join(project.folder, name);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text);
    }
  }, 240_000);

  afterAll(async () => {
    project?.[Symbol.dispose]();
    await cluster?.stop();
  });

  type Server = Running & AsyncDisposable & { readonly url: string };

  async function serve(command: string): Promise<Server> {
    const port = await freePort();
    const server = shell(`exec ${command}`, project.folder, {
      DATABASE_URL: cluster.primary.url(),
      REPLICA_URL: cluster.replicas[0]?.url() ?? "",
      DATABASE_CA: CERTIFICATE,
      PORT: String(port),
      DENO_SERVE_ADDRESS: `tcp:127.0.0.1:${port}`,
    });
    return { ...server, url: `http://127.0.0.1:${port}/api/users` };
  }

  async function succeed(command: string): Promise<void> {
    const { code, stdout, stderr } = await shell(command, project.folder).ended;
    expect(code, `${command}\n${stdout}${stderr}`).toBe(0);
  }

  /** Adds a user. Once requests without the cookie read from the replica, lists the users with the cookie. */
  async function addAndList(server: Server, name: string): Promise<unknown> {
    expect((await responseOf(server, server.url)).status).toBe(200);
    const written = await fetch(server.url, { method: "POST", body: name });
    expect(await written.json()).toContainEqual({ name });
    const [cookie = ""] = written.headers.get("set-cookie")?.split(";") ?? [];
    await until(async () => {
      const rows = await (await fetch(server.url)).json() as { name: string }[];
      return rows.every((row) => row.name !== name);
    }, { what: "a read from the replica" });
    const next = await fetch(server.url, { headers: { cookie } });
    return await next.json();
  }

  test.each([
    { name: "Deno", command: /^deno run/, signal: "SIGINT" as const },
    { name: "Bun", command: /^bun bun-app/, signal: "SIGTERM" as const },
  ])("$name reads its writes, and exits on $signal", async ({ name, command, signal }) => {
    await using server = await serve(commandsIn(PAGE, command)[0]);
    expect(await addAndList(server, name)).toContainEqual({ name });
    server.child.kill(signal);
    expect(await server.ended).toMatchObject({ code: 0 });
  });

  test("the Deno program of docs/sharing.md serves with its store", async () => {
    const program = blocksIn("docs/sharing.md").find(isForDeno)?.text ?? "";
    writeFileSync(join(project.folder, "sharing.ts"), program);
    await using server = await serve(`env DENO_DIR=.deno ${DENO} --unstable-kv sharing.ts`);
    expect(await (await responseOf(server, server.url)).json()).toEqual([{
      now: expect.any(String),
    }]);
  });

  test("the Supabase function reads over TLS, without node_modules", async () => {
    await succeed(commandsIn(PAGE, /^npx esbuild/)[0].replace("npx ", ""));
    await using server = await serve(`${DENO} --no-npm ${SUPABASE}`);
    expect(await (await responseOf(server, server.url)).json()).toContainEqual({ name: "Ann" });
    expect(
      await cluster.primary.query(
        "select from pg_stat_ssl join pg_stat_activity using (pid) where ssl and usename = 'app'",
      ),
    )
      .not.toEqual([]);
  });

  test.each([
    ["function", "node netlify-node.js"],
    ["edge function", `${DENO} netlify-edge.js`],
  ])("the Netlify %s reads its writes", async (name, command) => {
    await using server = await serve(command);
    expect(await addAndList(server, name)).toContainEqual({ name });
  });
});
