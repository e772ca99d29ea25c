/** The README's Worker, unchanged and minified, in two regions. Its Durable Object is near both servers. */

import { hashToken, newToken } from "../../../../adapters/apps/http/mod.ts";
import { blocksIn, isWorker } from "../../../package/docs/blocks.ts";
import { type ClusterNode, startProxy, type TcpProxy } from "../../../support/cluster/mod.ts";
import { bundle } from "../../workerd/bundle.ts";
import { withDeployedRules } from "../../workerd/deployed/mod.ts";
import { COMPATIBILITY_DATE, startWorkerd } from "../../workerd/workerd.ts";
import { HANG_MS } from "../deployment.ts";
import { ROUND_TRIP_MS } from "../setups.ts";
import type { Routes } from "./host-worker.ts";

export const REGIONS = ["near the primary", "near the replica"] as const;

/** Where a request runs. A region has one warm isolate. */
export interface Place {
  readonly region: (typeof REGIONS)[number];
  readonly isolate: "fresh" | "warm";
}

/** A server, or a proxy in front of it. */
type Server = Pick<ClusterNode, "name" | "port" | "url">;

export interface Deployment extends AsyncDisposable {
  /** Here every request reaches a fresh isolate. Those below `/db` reach one that also has the HTTP API. */
  readonly url: string;
  fetch(place: Place, method: string, cookie: string): Promise<Response>;
  /** Makes the server's port refuse connections from the distant region too, or accept them again. */
  setRefusing(node: ClusterNode, isRefusing: boolean): Promise<void>;
  /** Throws if the isolates have bypassed a proxy or the Durable Object. */
  checkRoutes(): Promise<void>;
}

const FAR = { kind: "delay", ms: ROUND_TRIP_MS.far } as const;

const ISOLATE = `import "./region.js"; export { default } from "./worker.js";`;

const README_WORKER = blocksIn("README.md").find(isWorker)?.text ?? "";

export const ADMIN_TOKEN: string = newToken();

export async function deploy(primary: Server, replica: Server): Promise<Deployment> {
  await using resources = new AsyncDisposableStack();
  const proxies = new Map<string, TcpProxy>();
  async function farFrom(node: Server, objectMs: number): Promise<Routes> {
    const proxy = resources.use(await startProxy(node.port));
    await proxy.behave(FAR);
    proxies.set(node.name, proxy);
    return { ports: { [node.port]: proxy.port }, objectMs };
  }
  const regions: Record<Place["region"], Routes> = {
    "near the primary": await farFrom(replica, 0),
    "near the replica": await farFrom(primary, FAR.ms),
  };
  bundled ??= bundleAll();
  const { host, ...codes } = await bundled;
  const workerd = resources.use(
    await startWorkerd({
      entry: { text: host },
      objects: ["HOLDFAST"],
      services: ["Objects"],
      loaders: ["LOADER"],
      bindings: { DATABASE_URL: primary.url(), REPLICA_URL: replica.url(), ...codes, regions },
    }),
  );
  const address = await workerd.mf.ready;
  const owned = resources.move();
  return {
    url: address.origin,
    fetch({ region, isolate: kind }, method, cookie) {
      const isolate = kind === "warm" ? kind : crypto.randomUUID();
      const headers = { connection: "close", region, isolate, ...cookie !== "" && { cookie } };
      return fetch(address, { method, headers, signal: AbortSignal.timeout(HANG_MS) });
    },
    async setRefusing(node, isRefusing) {
      await proxies.get(node.name)?.behave(isRefusing ? { kind: "refuse" } : FAR);
    },
    async checkRoutes() {
      const answers: number = await (await workerd.fetch("/answers")).json();
      if (answers === 0) throw new Error("No isolate reached the Durable Object");
      for (const [name, { accepted }] of proxies) {
        if (accepted === 0) throw new Error(`No isolate reached ${name} from the distant region`);
      }
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

let bundled: ReturnType<typeof bundleAll> | undefined;

async function bundleAll() {
  // The host takes only the README's class. `startWorkerd` binds it by the name of its export.
  const host = await minified(`${README_WORKER.replace("export default", "void")}
    export { HoldfastCoordinator as HOLDFAST };
    export { default, Objects } from "./host-worker.ts";`);
  const region = await bundle(new URL("region.ts", import.meta.url));
  const codeOf = async (text: string) => ({
    compatibilityDate: COMPATIBILITY_DATE,
    mainModule: "main.js",
    modules: withDeployedRules(
      { "main.js": ISOLATE, "region.js": region, "worker.js": await minified(text) },
      "main.js",
    ),
  });
  const hash = await hashToken(ADMIN_TOKEN);
  const withApi = `import { Hono } from "hono";
    import { holdfastApp } from "holdfast/hono";
    ${README_WORKER.replace("export default", "void")}
    const tokens = [{ name: "operator", hash: "${hash}", scopes: ["admin"] }];
    export default new Hono().route("/db", holdfastApp(db, { tokens }));`;
  return { host, code: await codeOf(README_WORKER), operatorCode: await codeOf(withApi) };
}

function minified(contents: string): Promise<string> {
  const stdin = { contents, resolveDir: import.meta.dirname, loader: "ts" } as const;
  return bundle(new URL(import.meta.url), {}, { entryPoints: [], stdin, minify: true });
}
