/** `examples/next` with routes for tenants, built and started by Next.js, over a primary and a replica. */

import { type ChildProcess, spawn } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../../scripts/step.ts";
import { laggingGround } from "../../support/cluster/lagging.ts";
import { until, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { commandsIn, responseOf, shell } from "../docs/shell.ts";
import { installPacked } from "../packed.ts";
import { TENANT_FILES, TENANT_SCHEMA } from "./next-tenants.ts";

const EXAMPLE = join(ROOT, "examples/next");
const missing = whyNoCluster() ??
  (existsSync(join(EXAMPLE, "node_modules/next"))
    ? undefined
    : "NO NEXT.JS HERE: run `npm ci --prefix examples/next`");
if (missing) console.error(missing);

describe.skipIf(missing)(`examples/next ${missing ?? ""}`, () => {
  const ground = laggingGround([readFileSync(join(EXAMPLE, "schema.sql"), "utf8"), TENANT_SCHEMA]);
  let folder = "";
  let child: ChildProcess | undefined;
  let url = "";
  let said = "";
  beforeAll(async () => {
    // An application of its own, with the packages that its README names.
    folder = mkdtempSync(join(tmpdir(), "holdfast-next-"));
    cpSync(EXAMPLE, folder, { recursive: true });
    for (const [path, text] of Object.entries(TENANT_FILES)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), text);
    }
    using packed = await installPacked([]);
    mkdirSync(join(folder, "node_modules"), { recursive: true });
    const modules = { holdfast: packed.folder, "drizzle-orm": ROOT };
    for (const [name, from] of Object.entries(modules)) {
      const path = join("node_modules", name);
      cpSync(join(from, path), join(folder, path), { recursive: true, dereference: true });
    }
    // Built without the URLs, as in a Dockerfile.
    writeFileSync(join(folder, ".env"), "NEXT_TELEMETRY_DISABLED=1\n");
    // By default Next.js asks a hosted service for advisories.
    const config = "export default { experimental: { agentUpgrade: false } };";
    writeFileSync(join(folder, "next.config.js"), config);
    const next = join(folder, "node_modules/next/dist/bin/next");
    const built = await run("node", [next, "build"], folder);
    if (built.code !== 0) throw new Error(`next build: ${built.stdout}${built.stderr}`);
    const urls = ground.cluster.nodes.map((node) => node.url()).join(" ");
    writeFileSync(join(folder, ".env"), `DATABASE_URLS="${urls}"\n`, { flag: "a" });
    const port = await freePort();
    url = `http://127.0.0.1:${port}/`;
    child = spawn("node", [next, "start", "-p", `${port}`, "-H", "127.0.0.1"], {
      cwd: folder,
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk: Buffer) => said += chunk.toString());
    }
    await until(() => fetch(url).then(({ ok }) => ok, () => false), {
      what: "examples/next",
      timeoutMs: 60_000,
      detail: () => said,
    });
  }, 600_000);
  afterAll(() => {
    child?.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });

  /** The page's notes, and the form as a browser without scripts sends it. */
  const open = async (cookie: string = ""): Promise<{ notes: string[]; form: FormData }> => {
    const page = await (await fetch(url, { headers: { cookie } })).text();
    const form = new FormData();
    for (const [field] of page.matchAll(/<input type="hidden"[^>]*>/g)) {
      const { name = "", value = "" } =
        /name="(?<name>[^"]*)"(?: value="(?<value>[^"]*)")?/.exec(field)?.groups ?? {};
      form.set(name, value);
    }
    return { notes: [...page.matchAll(/<li>([^<]*)<\/li>/g)].map(([, text = ""]) => text), form };
  };
  const write = async (text: string): Promise<Response> => {
    const { form } = await open();
    form.set("text", text);
    return await fetch(url, { method: "POST", body: form, headers: { origin: url.slice(0, -1) } });
  };

  test("pages read from the replica, and the writer sees the new note at once", async () => {
    const [replica] = ground.cluster.replicas;
    await replica?.query("select pg_wal_replay_pause()");
    const answer = await write("buy rope");
    expect(await answer.text()).toContain("<li>buy rope</li>");
    const [cookie] = answer.headers.getSetCookie();
    expect((await open(cookie?.split(";")[0])).notes).toEqual(["buy rope"]);
    expect((await open()).notes).toEqual([]);
    await replica?.query("select pg_wal_replay_resume()");
  });

  test.each(["route", "session", "page"])(
    "concurrent tenants see their own rows: %s",
    async (path) => {
      const names = ["ann", "bob", "cleo", "ann", "bob", "cleo"];
      const seen = await Promise.all(names.map(async (tenant) => {
        const response = await fetch(`${url}${path}`, { headers: { tenant } });
        return /sees ([\w,]+)/.exec(await response.text())?.[1];
      }));
      expect(seen).toEqual(names);
    },
  );

  test("the README's development server renders the notes", async () => {
    await ground.cluster.waitCaughtUp();
    const [command] = commandsIn("examples/next/README.md", /^npm run /);
    const port = await freePort();
    await using server = shell(command, folder, { PORT: `${port}`, NODE_ENV: "development" });
    const response = await responseOf(server, `http://localhost:${port}`);
    expect(await response.text()).toContain("<li>buy rope</li>");
  });

  test("pages are served after the primary is killed", async () => {
    await ground.cluster.waitCaughtUp();
    await ground.cluster.primary.kill();
    expect((await open()).notes).toEqual(["buy rope"]);
  });
});
