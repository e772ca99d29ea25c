/**
 * The files from which workerd runs one Worker of the `snapshot` benchmark. Miniflare does not run `workerd bench`.
 *
 * @module
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { COMPATIBILITY_DATE } from "../../test/system/workerd/workerd.ts";

/** The path of workerd's executable. */
export const WORKERD: string = createRequire(import.meta.url)("workerd").default as string;

/** A request for this path is answered without the driver. */
export const EMPTY_PATH = "/empty";

/** `workerd bench` times the start-up only of a Worker that has a `bench` handler. */
const MAIN_MODULE = `import worker from "./worker.js";
export default {
  fetch: (request, env, ctx) =>
    request.url.endsWith("${EMPTY_PATH}")
      ? new Response(null, { status: 204 })
      : worker.fetch(request, env, ctx),
  bench: (cases) => void cases.run("nothing", () => {}),
};`;

/** A Worker and how workerd is to start it. */
export interface ProjectOptions {
  readonly bundle: string;
  readonly databaseUrl: string;
  readonly usesSnapshot: boolean;
}

/** A temporary folder with a Worker's modules. Disposal removes it. */
export interface Project extends Disposable {
  /** Writes a configuration with so many copies of the Worker, each on a socket of its own, and returns its path. */
  writeConfig(copies: number): string;
}

export function createProject(options: ProjectOptions): Project {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-snapshot-"));
  writeFileSync(join(folder, "main.js"), MAIN_MODULE);
  writeFileSync(join(folder, "worker.js"), options.bundle);
  return {
    writeConfig: (copies) => {
      const path = join(folder, `copies-${copies}.capnp`);
      writeFileSync(path, configText(options, copies));
      return path;
    },
    [Symbol.dispose]: () => rmSync(folder, { recursive: true }),
  };
}

function configText({ databaseUrl, usesSnapshot }: ProjectOptions, copies: number): string {
  const names = Array.from({ length: copies }, (_, index) => `copy${index}`);
  const services = names.map((name) => `(name = "${name}", worker = .worker)`);
  const sockets = names.map((name) =>
    `(name = "${name}", address = "127.0.0.1:0", http = (), service = "${name}")`
  );
  return `using Workerd = import "/workerd/workerd.capnp";
    const worker :Workerd.Worker = (
      modules = [
        (name = "main.js", esModule = embed "main.js"),
        (name = "worker.js", esModule = embed "worker.js"),
      ],
      compatibilityDate = "${COMPATIBILITY_DATE}",
      bindings = [(name = "DATABASE_URL", text = ${JSON.stringify(databaseUrl)})],
    );
    const config :Workerd.Config = (
      autogates = [${usesSnapshot ? '"workerd-autogate-startup-snapshot"' : ""}],
      services = [(name = "internet", network = (allow = ["local"])), ${services.join(", ")}],
      sockets = [${sockets.join(", ")}],
    );`;
}
