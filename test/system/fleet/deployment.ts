/** A set-up's minified bundle, deployed so that each invocation gets a new isolate or process. */

import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import type { BuildOptions } from "esbuild";
import { ROOT } from "../../../scripts/step.ts";
import { bundleForEdge } from "../../support/edge-runtime.ts";
import { bundle } from "../workerd/bundle.ts";
import { withDeployedRules } from "../workerd/deployed/mod.ts";
import { COMPATIBILITY_DATE, startWorkerd } from "../workerd/workerd.ts";
import type { Invocation, Outcome } from "./clients/invocation.ts";
import type { Setup } from "./setups.ts";

export interface Deployment {
  /** Rejects if the isolate or process crashes or hangs. */
  invoke(invocation: Invocation): Promise<Outcome>;
  stop(): Promise<void>;
}

/** Longer than the default timeouts of a call and of `close()` together. */
export const HANG_MS = 45_000;

const FOR_PROCESSES: BuildOptions = {
  platform: "node",
  conditions: [],
  plugins: [],
  keepNames: false,
  // pg and ioredis are CommonJS.
  banner: { js: 'const require = (await import("node:module")).createRequire(import.meta.url);' },
};

/** What starts a bundle, if that is not just the program's name. */
const COMMANDS: Partial<Record<Setup["program"], readonly string[]>> = {
  pg: ["node"],
  deno: ["deno", "run", "--allow-all", "--unstable-kv", "--no-config"],
  edge: ["node", join(ROOT, "test/system/fleet/clients/edge-host.ts")],
};

const EDGE_ROUTE =
  'import { route } from "./test/system/fleet/clients/edge-route.ts"; globalThis.route = route;';

const bundles = new Map<string, Promise<string>>();

function minified(name: string, options: BuildOptions = {}): Promise<string> {
  const entry = new URL(`clients/${name}.ts`, import.meta.url);
  const text = bundles.get(name) ?? bundle(entry, {}, { minify: true, ...options });
  bundles.set(name, text);
  return text;
}

/** A later deployment in the same folder finds the data of the Durable Object and of KV. */
export function deploy(setup: Setup, urls: readonly string[], folder: string): Promise<Deployment> {
  const path = join(folder, setup.name);
  return setup.program === "workerd" ? inIsolates(urls, path) : inProcesses(setup, `${path}.mjs`);
}

async function inIsolates(urls: readonly string[], dataFolder: string): Promise<Deployment> {
  const code = {
    compatibilityDate: COMPATIBILITY_DATE,
    mainModule: "worker.js",
    modules: withDeployedRules({ "worker.js": await minified("isolate-worker") }, "worker.js"),
  };
  const workerd = await startWorkerd({
    entry: { text: await minified("host-worker") },
    objects: ["Coordinator"],
    kv: ["KV"],
    services: ["Stores"],
    loaders: ["LOADER"],
    bindings: { urls, code },
    dataFolder,
  });
  const address = await workerd.mf.ready;
  return {
    async invoke(invocation) {
      const response = await fetch(address, {
        method: "POST",
        headers: { connection: "close" },
        body: JSON.stringify(invocation),
        signal: AbortSignal.timeout(HANG_MS),
      });
      if (!response.ok) throw new Error(await response.text());
      return await response.json();
    },
    stop: () => workerd.dispose(),
  };
}

async function inProcesses({ program }: Setup, file: string): Promise<Deployment> {
  writeFileSync(
    file,
    await (program === "edge" ? bundleForEdge(EDGE_ROUTE) : minified(program, FOR_PROCESSES)),
  );
  const [command = program, ...flags] = COMMANDS[program] ?? [];
  const runtime = join(ROOT, "node_modules", ".bin", command);
  // Compiled code is cached beside the bundle, and removed with it.
  const cache = `${file}.cache`;
  const env = {
    ...process.env,
    NODE_COMPILE_CACHE: cache,
    DENO_DIR: cache,
    BUN_RUNTIME_TRANSPILER_CACHE_PATH: cache,
    DENO_NO_UPDATE_CHECK: "1",
  };
  return {
    async invoke(invocation) {
      const args = [...flags, file, JSON.stringify(invocation)];
      const { stdout } = await promisify(execFile)(runtime, args, { env, timeout: HANG_MS }).catch(
        ({ code, signal, stderr }) => {
          throw new Error(`The process ended with ${signal ?? code}: ${stderr.slice(-500)}`);
        },
      );
      return JSON.parse(stdout);
    },
    stop: () => Promise.resolve(),
  };
}
