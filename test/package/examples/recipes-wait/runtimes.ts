/**
 * Deploys a recipe to its runtime, and starts instances of it.
 *
 * @module
 */

import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { Redis } from "ioredis";
import type { Environment } from "../../../adapters/apps/command/process.ts";
import { hashToken, newToken } from "../../../../adapters/apps/http/mod.ts";
import { startDouble } from "../../../adapters/connectors/neon/double.ts";
import { startRedis } from "../../../adapters/stores/redis/redis-server.ts";
import { startUpstash } from "../../../adapters/stores/redis/upstash-server.ts";
import {
  type ClusterNode,
  remoteUrl,
  startProxy,
  type TcpProxy,
} from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { GaveUp, until } from "../../../support/cluster/wait.ts";
import { bundleForEdge, startEdge } from "../../../support/edge-runtime.ts";
import { bundle } from "../../../system/workerd/bundle.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { shell } from "../../docs/shell.ts";
import { NextApplication } from "../../next/application.ts";
import { TOKEN } from "../journey.ts";
import { type Observation, observationIn, OBSERVER, PRINTING_OBSERVER } from "./observer.ts";
import { type Issued, issuerIn } from "../../../adapters/connectors/postgres/connection/chains.ts";
import { REMOTE_NAME } from "../../../support/cluster/remote-host.ts";
import { tmpdir } from "node:os";

/** The texts of files, by their paths. */
export type Files = Readonly<Record<string, string>>;

/** A process or an isolate with a client of its own. */
export interface Instance extends AsyncDisposable {
  /** Sends one request. If the instance does not listen yet, waits for that first. */
  fetch(path: string, init?: RequestInit): Promise<Response>;
  observe(): Promise<Observation>;
}

/** What a runtime deploys, and where. */
export interface Deployment {
  readonly files: Files;
  /** An empty folder in a project that has the packed package. */
  readonly folder: string;
  readonly server: ClusterNode;
  /** Disposed when the test ends. */
  readonly resources: AsyncDisposableStack;
  /** Disposed when all tests have ended. */
  readonly sharedResources: AsyncDisposableStack;
  /** The runtime adds the proxies that are to refuse connections during the outage. */
  readonly proxies: TcpProxy[];
}

/** Deploys the files, and returns a function that starts an instance. */
export type Runtime = (deployment: Deployment) => Promise<() => Promise<Instance>>;

/** Only catches a hang: on a busy machine a runtime may take long to start. */
export const HANG_MS = 150_000;

/** The server's certificate, for the name in the recipes' URL. */
export const CERTIFICATE: Issued = issueCertificate();

function issueCertificate(): Issued {
  using folder = mkdtempDisposableSync(join(tmpdir(), "holdfast-certificate-"));
  return issuerIn(folder.path)({
    name: REMOTE_NAME,
    extensions: `subjectAltName=DNS:${REMOTE_NAME}`,
  });
}

const TOKEN_HASH = await hashToken(newToken());
const NODE = "node --import ./observer.mjs";
const NEON_HOST = "ep-main.eu-central-1.aws.neon.tech";

function write(folder: string, files: Files): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

/** The variables that any of the recipes reads. */
function variablesOf(url: string): Environment {
  return {
    DATABASE_URL: url,
    DATABASE_URLS: url,
    REPLICA_URL: "",
    DATABASE_CA: CERTIFICATE.cert,
    HOLDFAST_TOKEN: TOKEN,
    API_TOKEN: TOKEN,
    DASHBOARD_TOKEN_HASH: TOKEN_HASH,
    BETTER_AUTH_SECRET: "only this test knows it, and nobody else",
  };
}

/** Starts a command that serves HTTP on `PORT`. */
async function startServer(command: string, folder: string, env: Environment): Promise<Instance> {
  const port = await freePort(), origin = `http://127.0.0.1:${port}`;
  const server = shell(`exec ${command} 2>&1`, folder, {
    ...env,
    PORT: `${port}`,
    DENO_SERVE_ADDRESS: `tcp:127.0.0.1:${port}`,
    DENO_DIR: join(folder, ".deno"),
    BETTER_AUTH_URL: origin,
  });
  async function isListening(): Promise<boolean> {
    if (server.child.exitCode !== null || server.child.signalCode !== null) {
      throw new GaveUp(`${command} has ended:\n${(await server.ended).stdout}`);
    }
    const socket = connect(port, "127.0.0.1");
    await once(socket, "connect");
    socket.destroy();
    return true;
  }
  return {
    async fetch(path, init) {
      await until(isListening, {
        what: command,
        timeoutMs: HANG_MS,
        detail: () => server.stdout(),
      });
      const headers = new Headers(init?.headers);
      headers.set("origin", origin);
      return await fetch(origin + path, { ...init, headers });
    },
    observe: () => Promise.resolve(observationIn(server.stdout())),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

interface ServerOptions {
  /** A command that runs once, before any instance. */
  readonly build?: string;
  /** Variables that the platform sets. */
  readonly env?: Environment;
  readonly hasRedis?: boolean;
}

/** A server that a command of Node, Deno or Bun starts. */
export function asServer(command: string, options: ServerOptions = {}): Runtime {
  const { build, hasRedis } = options;
  const observed = command.replace(/^node\b/, NODE)
    .replace(/^(deno run|bun)\b/, "$1 --preload ./observer.mjs");
  return async ({ files, folder, server, resources }) => {
    write(folder, { ...files, "observer.mjs": PRINTING_OBSERVER });
    if (build !== undefined) {
      const { code, stderr } = await shell(build, folder).ended;
      if (code !== 0) throw new Error(`${build}: ${stderr}`);
    }
    const env = { ...variablesOf(remoteUrl(server.url())), ...options.env };
    if (hasRedis) env["REDIS_URL"] = resources.adopt(await startRedis(), ({ stop }) => stop()).url;
    return () => startServer(observed, folder, env);
  };
}

/** A script on Node. A request runs it, and the response has its output. */
export function asScript(file: string): Runtime {
  return ({ files, folder, server }) => {
    write(folder, { ...files, "observer.mjs": PRINTING_OBSERVER });
    return Promise.resolve(() => {
      const script = shell(
        `exec ${NODE} ${file} 2>&1`,
        folder,
        variablesOf(remoteUrl(server.url())),
      );
      return Promise.resolve({
        async fetch() {
          const { code, stdout } = await script.ended;
          return new Response(stdout, { status: code === 0 ? 200 : 500 });
        },
        observe: () => Promise.resolve(observationIn(script.stdout())),
        [Symbol.asyncDispose]: () => script[Symbol.asyncDispose](),
      });
    });
  };
}

interface WorkerBindings {
  /** The class of each Durable Object binding. */
  readonly classes?: Readonly<Record<string, string>>;
  /** The name of the Hyperdrive binding. */
  readonly hyperdrive?: string;
}

/** A Worker in workerd. */
export function asWorker(main: string, { classes = {}, hyperdrive }: WorkerBindings): Runtime {
  const exported = Object.entries(classes).map(([binding, name]) => `${name} as ${binding}`);
  const entry = `
    import "./observer.js";
    import worker from "./${main}";
    export { ${exported.join()} } from "./${main}";
    export default {
      async fetch(request, env, ctx) {
        if (!request.url.endsWith("/observe")) return await worker.fetch(request, env, ctx);
        return new Response(observe());
      },
    };`;
  return async ({ files, folder, server, resources }) => {
    write(folder, { ...files, "observer.js": OBSERVER, "entry.js": entry });
    // Without the aliases, `holdfast` is the project's package and not the sources.
    const text = await bundle(pathToFileURL(join(folder, "entry.js")), {}, { alias: {} });
    const workerd = resources.use(
      await startWorkerd({
        entry: { text },
        objects: Object.keys(classes),
        kv: ["HOLDFAST_KV"],
        bindings: variablesOf(remoteUrl(server.url())),
        hyperdrives: hyperdrive === undefined ? {} : { [hyperdrive]: server.url() },
      }),
    );
    return () =>
      Promise.resolve({
        fetch: (path, init) => workerd.fetch(path, init),
        observe: async () => await (await workerd.fetch("/observe")).json(),
        [Symbol.asyncDispose]: () => Promise.resolve(),
      });
  };
}

/** A route in Vercel's edge runtime, over Neon's stand-in. `listener` is a module that calls it for each fetch event. */
export function asEdgeRoute(
  listener: string,
  { hasUpstash }: { readonly hasUpstash?: boolean } = {},
): Runtime {
  return async ({ files, folder, server, resources, proxies }) => {
    write(folder, files);
    const code = OBSERVER + await bundleForEdge(listener, folder);
    const neon = resources.use(await startDouble(server.port));
    neon.login = "neon";
    // While only the server is down, Neon answers that it cannot reach it, and then any client waits.
    const proxy = resources.use(await startProxy(neon.port));
    proxies.push(proxy);
    const hosts = { [NEON_HOST]: proxy.port, [NEON_HOST.replace("ep-main", "api")]: proxy.port };
    const env = { ...variablesOf(server.url().replace(`127.0.0.1:${server.port}`, NEON_HOST)) };
    if (hasUpstash) {
      const { url } = resources.adopt(await startRedis(), ({ stop }) => stop());
      const redis = resources.adopt(new Redis(url), (client) => client.disconnect());
      const upstash = await startUpstash(([command = "", ...args]) => redis.call(command, ...args));
      resources.defer(upstash.stop);
      Object.assign(hosts, { "shop.upstash.io": Number(new URL(upstash.url).port) });
      env["UPSTASH_REDIS_REST_URL"] = "https://shop.upstash.io";
      env["UPSTASH_REDIS_REST_TOKEN"] = upstash.token;
    }
    return () => {
      const isolate = startEdge("", { env, hosts });
      // The bare VM lacks this global of the edge runtime.
      Object.assign(isolate.context, { AsyncLocalStorage });
      isolate.evaluate(code);
      return Promise.resolve({
        fetch: (path, init) => isolate.dispatchFetch(`https://shop.example${path}`, init),
        observe: () => Promise.resolve(JSON.parse(isolate.evaluate("observe()"))),
        // Ends the client's timers, which run in the test's process.
        [Symbol.asyncDispose]: () => isolate.evaluate("closeClients()"),
      });
    };
  };
}

/** Kept from test to test, because a second build in the same folder takes a quarter of the time. */
let nextApplication: NextApplication | undefined;

/** A production build of `examples/next`, with these files in place of its own. A form goes to its only server action. */
export const asNextExample: Runtime = async ({ files, server, sharedResources }) => {
  if (nextApplication === undefined) {
    nextApplication = sharedResources.use(new NextApplication());
    await nextApplication.install(["."], ["drizzle-orm"]);
  }
  const app = nextApplication;
  const own = Object.entries(files).filter(([path]) => path.startsWith("next/"));
  app.write({
    ...Object.fromEntries(own.map(([path, text]) => [path.slice("next/".length), text])),
    "observer.mjs": PRINTING_OBSERVER,
    // The observer's global has no type. next.test.ts checks the example's types.
    "next.config.js":
      "export default { experimental: { agentUpgrade: false }, typescript: { ignoreBuildErrors: true } };",
  });
  await app.build(["--import", join(app.folder, "observer.mjs")]);
  const manifest = join(app.folder, ".next/server/server-reference-manifest.json");
  const [action] = Object.keys(JSON.parse(readFileSync(manifest, "utf8")).node);
  const command = `${NODE} node_modules/next/dist/bin/next start -H 127.0.0.1`;
  return async () => {
    const instance = await startServer(command, app.folder, variablesOf(remoteUrl(server.url())));
    return {
      ...instance,
      fetch(path, init) {
        if (init?.body instanceof FormData) init.body.set(`$ACTION_ID_${action}`, "");
        return instance.fetch(path, init);
      },
    };
  };
};
