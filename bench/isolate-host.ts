/**
 * Runs a Worker in a new isolate for each request, with the host of the fleet test.
 *
 * @module
 */

import { fileURLToPath } from "node:url";
import { bundle } from "../test/system/workerd/bundle.ts";
import { withDeployedRules } from "../test/system/workerd/deployed/mod.ts";
import { COMPATIBILITY_DATE, startWorkerd, type Workerd } from "../test/system/workerd/workerd.ts";

const FLEET = new URL("../test/system/fleet/readme/", import.meta.url);

/**
 * A loaded isolate can be given no namespace, so it reaches KV through the host, as it does the Durable Object.
 * `/state` responds with the object's last answer, or the last value that was written to KV.
 */
const HOST = `import host, { Objects as Base } from "./host-worker.ts";
  let state = null;
  export class Objects extends Base {
    async forward(...call) { state = await super.forward(...call); return state; }
    read(...args) { return this.env.KV.get(...args); }
    async write(key, value, options) { await this.env.KV.put(key, value, options); state = value; }
  }
  export default {
    fetch: (request) => request.url.endsWith("/state") ? Response.json(state) : host.fetch(request),
  };`;
const KV = `import { env } from "cloudflare:workers";
  env.KV = { get: (...args) => env.objects.read(...args), put: (...args) => env.objects.write(...args) };`;

/** Bundles and minifies TypeScript source. */
export function bundleText(contents: string): Promise<string> {
  const stdin = { contents, resolveDir: fileURLToPath(FLEET), loader: "ts" } as const;
  return bundle(FLEET, {}, { entryPoints: [], stdin, minify: true, keepNames: false });
}

/** Starts workerd for a bundled Worker that exports `HoldfastCoordinator`. Its isolates share `HOLDFAST` and `KV`. */
export async function startHost(
  worker: string,
  urls: Readonly<Record<string, string>>,
  rules: "deployed" | "local",
): Promise<Workerd> {
  const address = `data:text/javascript,${encodeURIComponent(worker)}`;
  const text = await bundleText(
    `export { HoldfastCoordinator as HOLDFAST } from "${address}"; ${HOST}`,
  );
  const modules = {
    "main.js": `import "./region.js"; import "./kv.js"; export { default } from "./worker.js";`,
    "region.js": await bundle(new URL("region.ts", FLEET)),
    "kv.js": KV,
    "worker.js": worker,
  };
  const code = {
    compatibilityDate: COMPATIBILITY_DATE,
    mainModule: "main.js",
    modules: rules === "local" ? modules : withDeployedRules(modules, "main.js"),
  };
  return await startWorkerd({
    rules,
    entry: { text },
    objects: ["HOLDFAST"],
    kv: ["KV"],
    services: ["Objects"],
    loaders: ["LOADER"],
    bindings: { ...urls, code, regions: {} },
  });
}
