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
import { build } from "esbuild";
import { ROOT } from "../../scripts/step.ts";

/** The contestants' programs. Disposal removes them. */
export interface CompiledProgram extends Disposable {
  /** The program for Node, Deno and Bun. */
  readonly path: string;
  /** The source of the Worker. */
  readonly worker: URL;
}

/**
 * Compiles into the project's folder, so that each runtime resolves the drivers by its own export conditions.
 *
 * @param commit takes holdfast from that commit, and only the benchmark from the working tree
 */
export async function compileProgram(commit?: string): Promise<CompiledProgram> {
  mkdirSync(join(ROOT, ".tmp"), { recursive: true });
  const outdir = mkdtempSync(join(ROOT, ".tmp", "workloads-"));
  using onFailure = new DisposableStack();
  onFailure.defer(() => rmSync(outdir, { recursive: true }));
  if (commit !== undefined) exportSource(commit, outdir);
  const source = join(commit === undefined ? ROOT : outdir, "bench", "workloads");
  await build({
    entryPoints: [join(source, "program.ts")],
    outdir,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    target: "es2022",
    packages: "external",
    alias: { "drizzle-orm": "drizzle-orm-1" },
    logLevel: "silent",
  });
  const files = onFailure.move();
  return {
    path: join(outdir, "program.js"),
    worker: pathToFileURL(join(source, "request-worker.ts")),
    [Symbol.dispose]: () => files.dispose(),
  };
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
