/** What a new process or isolate does before its first row, and what the minified build must keep. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readHints } from "../../../scripts/bundling/compile-hints.ts";
import { run } from "../../../scripts/step.ts";
import { type Cluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { bundlePublished } from "../../system/workerd/bundle.ts";
import { startWorkerd } from "../../system/workerd/workerd.ts";
import { installPacked, type PackedProject } from "../packed.ts";
import { record, startServer, takesHint } from "./record.ts";

/** Sets a variable as an application may, and lists the built-in modules that holdfast asks for. */
const WORKER = `import { connect } from "holdfast/postgres";
const loaded = new Set(), load = process.getBuiltinModule;
process.getBuiltinModule = (name) => (loaded.add(name), load(name));
export default { async fetch(request) {
  process.env.PGOPTIONS = "-c work_mem=77kB";
  const got = await connect(await request.text()).query("show work_mem").then(({ rows }) => rows, (error) => error.sqlState);
  return Response.json({ got, loaded: [...loaded].filter((name) => name.startsWith("node:")).sort() });
} };`;

let project: PackedProject;
let worker: Awaited<ReturnType<typeof bundleWorker>>;
beforeAll(async () => {
  project = await installPacked([]);
  worker = await bundleWorker();
  const fileBytes = worker.files.reduce((sum, { bytes }) => sum + bytes, 0);
  console.log(`${fileBytes} bytes as files, ${worker.text.length} in a Worker's bundle`);
});
afterAll(() => project?.[Symbol.dispose]());

/** Nothing of `cloudflare:` is marked as external. */
async function bundleWorker(contents = WORKER) {
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: project.folder },
    conditions: ["workerd", "worker", "browser"],
    external: ["node:*"],
    format: "esm",
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
  });
  return { text: outputFiles[0]?.text ?? "", files: Object.values(metafile.inputs) };
}

describe("holdfast/postgres", () => {
  test("is ASCII, which needs no decoding", () => {
    expect(worker.text.match(/[\u0080-\uffff].{0,20}/g)).toBeNull();
  });

  test("imports only cheap built-in modules", () => {
    const imports = worker.files.flatMap((file) => file.imports)
      .filter(({ external, kind, path }) =>
        external && kind === "import-statement" && path.includes(":")
      );
    expect(new Set(imports.map(({ path }) => path)))
      .toEqual(new Set(["node:buffer", "node:module", "node:timers"]));
  });

  test("keeps its compile hints in a Worker's bundle", () => {
    expect(worker.text).toMatch(/=\((?:async )?function/);
  });
});

describe.skipIf(whyNoCluster())("with a server", () => {
  let cluster: Cluster;
  beforeAll(async () => void (cluster = await startServer()));
  afterAll(() => cluster?.stop());

  test.each(["process", "worker"] as const)(
    "the functions that a %s runs before its first row are counted",
    async (platform) => {
      const ran = await record(cluster.primary.url(), platform);
      const hints = readHints();
      const unhinted = ran.filter((one) =>
        !hints.get(one.file)?.includes(one.name) && takesHint(one)
      );
      console.log(`${platform}: ${ran.length} functions, ${unhinted.length} without a hint`);
      expect(ran.map(({ name }) => name)).toContain("selectServer");
    },
  );

  test("a Worker reads process.env, and loads node:crypto only for MD5", async () => {
    const { primary } = cluster;
    await primary.query(`do $$ begin
      set password_encryption = md5;
      create user by_md5 password 'secret';
    end $$`);
    const hba = join(primary.data, "pg_hba.conf");
    writeFileSync(hba, `host all by_md5 127.0.0.1/32 md5\n${readFileSync(hba, "utf8")}`);
    await primary.stop();
    await primary.start();
    await using place = await startWorkerd({ entry: worker });
    const ask = async (login: Partial<URL>): Promise<unknown> => {
      const body = Object.assign(new URL(primary.url()), login).href;
      return await (await place.fetch("/", { method: "POST", body })).json();
    };
    const got = [{ work_mem: "77kB" }], loaded = ["node:async_hooks"];
    expect(await ask({})).toEqual({ got, loaded });
    expect(await ask({ password: "wrong" })).toEqual({ got: "28P01", loaded });
    expect(await ask({ password: "" })).toEqual({ got: "28P01", loaded });
    expect(await ask({ username: "by_md5", password: "secret" }))
      .toEqual({ got, loaded: [...loaded, "node:crypto"] });
  });

  test("a Worker without a global process reads its PG variables", async () => {
    const { text } = await bundleWorker(`import { connect } from "holdfast/postgres";
      const db = connect(${JSON.stringify(cluster.primary.url())});
      export default { fetch: async () => Response.json([typeof process, (await db.query("show work_mem")).rows]) };`);
    await using place = await startWorkerd({
      entry: { text },
      flags: ["no_nodejs_compat_v2"],
      bindings: { PGOPTIONS: "-c work_mem=77kB" },
    });
    expect(await (await place.fetch("/")).json()).toEqual(["undefined", [{ work_mem: "77kB" }]]);
  });

  test("every call's error names its caller in a Worker", async () => {
    const entry = new URL("../../system/workerd/stacks-worker.ts", import.meta.url);
    await using place = await startWorkerd({
      entry: { text: await bundlePublished(entry) },
      bindings: {
        URLS: [cluster.primary.url(), `postgres://app@127.0.0.1:${await freePort()}/app`],
      },
    });
    expect(await (await place.fetch("/")).json()).toEqual({});
  });

  test("a first row on Node needs neither WebCrypto nor TLS", async () => {
    const program = `import { connect } from "holdfast/postgres";
      await connect(process.argv[2]).query("select $1::int", [1]);
      console.log(process.moduleLoadList.join());
      process.exit();`;
    writeFileSync(join(project.folder, "loads.js"), program);
    const { stdout } = await run("node", ["loads.js", cluster.primary.url()], project.folder);
    expect(stdout).toContain("NativeModule crypto");
    expect(stdout).not.toMatch(/webcrypto|NativeModule tls/);
  });

  const IN_CHUNK = /at [\w.#]{3,} \(.*chunks.core\.js:/;
  test.each([
    ["node", [], IN_CHUNK],
    ["node", ["--enable-source-maps"], /node_modules.holdfast.src.[^:]*\.ts:/],
    ["deno", ["run", "-A"], /at [\w.#]{3,} \(.*holdfast/],
    ["bun", [], /at [\w.#]{3,} \(.*node_modules.holdfast.src.[^:]*\.ts:/],
  ])(
    "an uncaught error is short, and has names and the caller's line: %s %j",
    async (runtime, args, frame) => {
      writeFileSync(
        join(project.folder, "fails.js"),
        `import { connect } from "holdfast/postgres";
      async function mine() { await connect(process.argv[2]).query("select 1 / 0"); }
      await mine();`,
      );
      const { stderr } = await run(
        runtime,
        [...args, "fails.js", cluster.primary.url()],
        project.folder,
      );
      expect(stderr).toMatch(/division by zero[^]* mine \(.*fails\.js:2:/);
      expect(stderr).toMatch(frame);
      expect(stderr).not.toMatch(/sourcemap/);
      expect(stderr.length).toBeLessThan(10_000);
    },
  );
});
