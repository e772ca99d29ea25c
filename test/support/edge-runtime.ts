/** Vercel's edge runtime as far as it runs here: `fetch` and `WebSocket`, no TCP, and none of Node's modules. */

import { EdgeVM } from "@edge-runtime/vm";
import { build, type BuildOptions } from "esbuild";
import { ROOT } from "../../scripts/step.ts";

/** Bundles and minifies a program with all its packages. Rejects if anything in it imports a module of Node. */
export async function bundleForEdge(
  contents: string,
  resolveDir: string = ROOT,
  options: BuildOptions = {},
): Promise<string> {
  const { outputFiles: [file] } = await build({
    stdin: { contents, resolveDir, loader: "ts" },
    bundle: true,
    minify: true,
    format: "iife",
    target: "es2022",
    conditions: ["edge-light", "worker", "browser"],
    logLevel: "silent",
    ...options,
    write: false,
  });
  return file?.text ?? "";
}

export interface EdgeEnvironment {
  readonly env?: Readonly<Record<string, string>>;
  /** For each host name, the port of its local stand-in. A request to any other host fails. */
  readonly hosts?: Readonly<Record<string, number>>;
}

/** Next.js gives its edge routes the functions of `process`, and each of them throws (`createProcessPolyfill`). */
const THROWING = Object.fromEntries(
  Object.keys(process).filter((name) => typeof Reflect.get(process, name) === "function")
    .map((name) => [name, () => {
      throw new Error(`process.${name} is not supported in the edge runtime`);
    }]),
);

/** Runs a bundle in a new isolate. */
export function startEdge(code: string, { env = {}, hosts = {} }: EdgeEnvironment = {}): EdgeVM {
  const toLocal = (url: string | URL): string => {
    const { protocol, hostname, pathname, search } = new URL(url);
    const port = hosts[hostname];
    if (port === undefined) throw new Error(`${hostname} has no stand-in`);
    return `${protocol.startsWith("ws") ? "ws" : "http"}://127.0.0.1:${port}${pathname}${search}`;
  };
  return new EdgeVM({
    initialCode: code,
    extend(context) {
      const { fetch, WebSocket } = context;
      return Object.assign(context, {
        process: { ...THROWING, env },
        fetch: (url: string | URL, init?: RequestInit) => fetch(toLocal(url), init),
        WebSocket: class extends WebSocket {
          constructor(url: string | URL, protocols?: string | string[]) {
            super(toLocal(url), protocols);
          }
        },
      });
    },
  });
}
