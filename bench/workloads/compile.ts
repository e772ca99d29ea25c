/**
 * Compiles the contestants' program to JavaScript. A runtime that strips types keeps its compiler in memory, which
 * would inflate only holdfast's memory, because the other drivers are already JavaScript.
 *
 * @module
 */

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type BuildOptions } from "esbuild";
import { ROOT } from "../../scripts/step.ts";

/** The contestants' programs. Disposal removes them. */
export interface CompiledProgram extends Disposable {
  /** The program for Node, Deno and Bun. */
  readonly path: string;
  /** The source of the Worker. */
  readonly worker: URL;
}

const BUILD_OPTIONS: BuildOptions = {
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  target: "es2022",
  packages: "external",
  logLevel: "silent",
};

/**
 * Compiles into the project's folder, so that each runtime resolves the drivers by its own export conditions.
 *
 * @param commit takes holdfast from that commit, and only the benchmark from the working tree
 */
export async function compileProgram(commit?: string): Promise<CompiledProgram> {
  const outdir = temporaryFolder("workloads-");
  using onFailure = new DisposableStack();
  onFailure.defer(() => rmSync(outdir, { recursive: true }));
  if (commit !== undefined) exportSource(commit, outdir);
  const source = join(commit === undefined ? ROOT : outdir, "bench", "workloads");
  await build({
    ...BUILD_OPTIONS,
    entryPoints: [join(source, "program.ts")],
    outdir,
    alias: { "drizzle-orm": "drizzle-orm-1" },
  });
  const files = onFailure.move();
  return {
    path: join(outdir, "program.js"),
    worker: pathToFileURL(join(source, "request-worker.ts")),
    [Symbol.dispose]: () => files.dispose(),
  };
}

/** Compiles the program of the `features` benchmark in the same way, but with the stable version of Drizzle. */
export async function compileFeatures(): Promise<Omit<CompiledProgram, "worker">> {
  const outdir = temporaryFolder("features-");
  using onFailure = new DisposableStack();
  onFailure.defer(() => rmSync(outdir, { recursive: true }));
  const entryPoints = [join(ROOT, "bench", "features", "program.ts")];
  await build({ ...BUILD_OPTIONS, entryPoints, outdir });
  const files = onFailure.move();
  return { path: join(outdir, "program.js"), [Symbol.dispose]: () => files.dispose() };
}

function temporaryFolder(prefix: string): string {
  mkdirSync(join(ROOT, ".tmp"), { recursive: true });
  return mkdtempSync(join(ROOT, ".tmp", prefix));
}

function exportSource(commit: string, folder: string): void {
  const archive = join(folder, "source.tar");
  const paths = ["mod.ts", "src", "adapters"];
  execFileSync("git", ["archive", "-o", archive, "--end-of-options", commit, ...paths], {
    cwd: ROOT,
  });
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  cpSync(join(ROOT, "bench"), join(folder, "bench"), { recursive: true });
}
