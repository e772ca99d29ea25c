/** The package from a new clone or from its Git address, where nothing is built or installed yet. */

import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, delimiter, join } from "node:path";
import process from "node:process";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { ROOT, run, type ToolResult } from "../../scripts/step.ts";
import { commandsIn, shell } from "./docs/shell.ts";
import { tarball } from "./packed.ts";

const PROGRAM = `import { createHoldfast } from "holdfast";
import { scripted } from "holdfast/scripted";
const connector = scripted();
const db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
console.log((await db.query("select 1 as n")).servedBy);
await db.close();
`;

describe("installing from Git", () => {
  let work = "";
  let repository = "";
  beforeAll(() => {
    work = mkdtempSync(join(tmpdir(), "holdfast-git-"));
    repository = join(work, "repository");
    const files = execFileSync("git", ["ls-files", "-co", "--exclude-standard"], { cwd: ROOT });
    for (const file of files.toString().trim().split("\n")) {
      if (existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(repository, file));
    }
  });
  afterAll(() => {
    vi.unstubAllEnvs();
    rmSync(work, { recursive: true, force: true });
  });

  test("with Bun, the unbuilt package runs and its types resolve", async () => {
    const git = (...args: string[]): unknown =>
      execFileSync("git", ["-c", "user.name=t", "-c", "user.email=t@example.invalid", ...args], {
        cwd: repository,
      });
    git("init", "-q");
    git("add", "-A");
    git("commit", "-q", "-m", "all");
    const project = join(work, "project");
    cpSync(join(ROOT, "LICENSE"), join(project, "LICENSE"));
    writeFileSync(join(project, "package.json"), `{ "private": true, "type": "module" }`);
    writeFileSync(join(project, "program.ts"), PROGRAM);
    const added = await run("bun", ["add", `git+file://${repository}`], project);
    expect(added).toMatchObject({ code: 0 });
    expect((await run("bun", ["run", "program.ts"], project)).stdout).toBe("a\n");
    for (const name of ["@types/node", "undici-types"]) {
      cpSync(join(ROOT, "node_modules", name), join(project, "node_modules", name), {
        recursive: true,
      });
    }
    const terms = ["--noEmit", "--strict", "--module", "preserve", "--allowImportingTsExtensions"];
    const types = ["--target", "esnext", "--lib", "esnext,dom", "--types", "node"];
    expect((await run("tsc", [...terms, ...types, "program.ts"], project)).stdout).toBe("");
  });

  test("the README's command packs a clone, and installs only the build's tools", async () => {
    const clone = join(work, "clone");
    cpSync(repository, clone, { recursive: true });
    // A user has the system's Node, and none of this checkout's tools.
    const PATH = process.env["PATH"]?.split(delimiter).filter((path) =>
      !path.startsWith(ROOT)
    ).join(delimiter) ?? "";
    const [command] = commandsIn("README.md", /^npm pack/);
    await using packing = shell(command, clone, { PATH, npm_config_offline: "false" });
    const expected = await tarball();
    expect(await packing.ended).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(basename(expected)),
    });
    expect(existsSync(join(clone, "node_modules/wrangler"))).toBe(false);
    const filesOf = async (file: string): Promise<string> =>
      (await run("tar", ["tzf", file], clone)).stdout;
    expect(await filesOf(basename(expected))).toBe(await filesOf(expected));
  }, 300_000);

  test("with npm, the prepare script builds the package", async () => {
    symlinkSync(join(ROOT, "node_modules"), join(repository, "node_modules"), "junction");
    const prepare = (command: string): Promise<ToolResult> => {
      vi.stubEnv("npm_command", command);
      return run("node", ["scripts/prepare.js"], repository);
    };
    expect(await prepare("ci")).toMatchObject({ code: 0 });
    expect(existsSync(join(repository, "dist"))).toBe(false);
    expect(await prepare("install")).toMatchObject({ code: 0 });
    expect(existsSync(join(repository, "dist/mod.js"))).toBe(true);
  });
});
