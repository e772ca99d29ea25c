/**
 * The packed package in an empty folder: installed by the README's words, and from a registry of this machine beside each
 * version of `postgres`.
 */

import {
  copyFileSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { ROOT, run } from "../../scripts/step.ts";
import { type Cluster, startCluster, whyNoCluster } from "../support/cluster/mod.ts";
import { fileIn } from "./docs/blocks.ts";
import { shell } from "./docs/shell.ts";
import { startRegistry } from "./examples/npm-registry.ts";
import { installPacked, tarball } from "./packed.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const README = readFileSync(join(ROOT, "README.md"), "utf8");

const OVER_POSTGRES_JS = `import { createHoldfast } from "holdfast";
import { postgresJs } from "holdfast/postgres-js";
const db = createHoldfast({ endpoints: [{ id: "a", connector: postgresJs(process.argv[2]) }] });
console.log((await db.query("select name from users where active = ?", [true])).rows[0].name);
await db.close();
`;

describe.skipIf(missing)(`the packed package ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    await tarball();
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table users as select 'Ann' as name, true as active");
  }, 300_000);
  afterAll(() => cluster?.stop());

  /** Runs a script, and returns its output. The caches are new, because the package's version never changes. */
  async function succeed(script: string, folder: string, registry: string): Promise<string> {
    const cache = join(folder, ".cache");
    await using running = shell(script, folder, {
      DATABASE_URL: cluster.primary.url(),
      NPM_CONFIG_REGISTRY: registry,
      npm_config_registry: registry,
      pnpm_config_registry: registry,
      npm_config_offline: "false",
      npm_config_cache: join(cache, "npm"),
      pnpm_config_store_dir: join(cache, "pnpm"),
      BUN_INSTALL_CACHE_DIR: join(cache, "bun"),
      DENO_DIR: join(cache, "deno"),
    });
    const { code, stdout, stderr } = await running.ended;
    expect(code, `${script}\n${stdout}${stderr}`).toBe(0);
    return stdout;
  }

  test.each([
    ["npm", "npm ci", "npx"],
    ["pnpm", "pnpm install --frozen-lockfile", "pnpm exec"],
    ["Bun", "bun install --frozen-lockfile", "bun x --bun"],
    ["Deno", "deno install --frozen", "deno x"],
  ])(
    "%s: the README leads to a first row, and a platform's build can install it",
    async (name, build, exec) => {
      const row = README.split("\n").find((line) => line.startsWith(`| ${name} `)) ?? "";
      const commands = [...row.matchAll(/`(.*?)`/g)].map(([, command]) => command);
      await using registry = await startRegistry([], tmpdir());
      const folder = emptyFolder();
      const file = await tarball();
      copyFileSync(file, join(folder, basename(file)));
      writeFileSync(join(folder, "hello.mjs"), /```ts\n(.*?)```/s.exec(README)?.[1] ?? "");
      if (name === "Deno") {
        writeFileSync(join(folder, "deno.json"), fileIn("README.md", "deno.json"));
      }
      expect(await succeed(commands.join("\n"), folder, registry.url)).toMatch(/greeting: .HELLO./);

      // A platform's build has only the committed files, at another path.
      for (const part of ["node_modules", ".cache"]) {
        rmSync(join(folder, part), { recursive: true, force: true });
      }
      const deployed = join(emptyFolder(), "build");
      renameSync(folder, deployed);
      const script = `${build}\n${commands.at(-1)}\n${exec} holdfast doctor "$DATABASE_URL"`;
      expect(await succeed(script, deployed, registry.url)).toMatch(/greeting: .HELLO.[^]*primary/);
    },
  );

  test.each(["postgres", "postgres-4"])("installs from a registry beside %s", async (peer) => {
    using packed = await installPacked([]);
    const served = [join(packed.folder, "node_modules/holdfast"), join(ROOT, "node_modules", peer)];
    await using registry = await startRegistry(served, packed.folder);
    for (const [installer, runtime] of [["npm", "node"], ["bun", "bun"]]) {
      const folder = emptyFolder();
      writeFileSync(join(folder, "over.mjs"), OVER_POSTGRES_JS);
      const script = `${installer} add holdfast postgres >&2\n${runtime} over.mjs "$DATABASE_URL"`;
      expect(await succeed(script, folder, registry.url)).toBe("Ann\n");
    }
  });

  test("holdfast/postgres-js names its missing peer", async () => {
    using packed = await installPacked([]);
    writeFileSync(join(packed.folder, "over.mjs"), OVER_POSTGRES_JS);
    const { stderr } = await run("node", ["over.mjs", cluster.primary.url()], packed.folder);
    expect(stderr).toMatch(/Cannot find package .postgres./);
  });
});

function emptyFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-install-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}
