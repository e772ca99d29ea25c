/**
 * PGlite on a free port, with an empty database in memory. All its connections share one session, as the superuser.
 * It runs in a child process, because a statement blocks the thread that PGlite is on.
 *
 * ```ts
 * await using pglite = await startPglite("prisma dev");
 * const db = connect(pglite.url());
 * ```
 *
 * @module
 */

import { fork } from "node:child_process";
import { freePort } from "./place.ts";

/** What accepts the connections: `@electric-sql/pglite-socket`, or the server of the command `prisma dev`. */
export type PgliteServer = "socket" | "socket of 0.4" | "prisma dev";

/** A running PGlite. */
export interface Pglite extends AsyncDisposable {
  url(): string;
}

/** Starts one, which takes some seconds. */
export async function startPglite(server: PgliteServer): Promise<Pglite> {
  const port = await freePort();
  const child = fork(new URL("pglite-process.ts", import.meta.url), [server, String(port)], {
    // Optimising the WebAssembly costs more time than a test gains from it.
    execArgv: ["--liftoff-only"],
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  let log = "";
  child.stderr?.on("data", (chunk) => log += String(chunk));
  const ended = new Promise((resolve) => child.on("close", resolve));
  await new Promise((resolve, reject) => {
    child.on("message", resolve).on("error", reject);
    child.on("close", () => reject(new Error(`PGlite ended while starting\n${log}`)));
  });
  const database = server === "prisma dev" ? "template1" : "postgres";
  return {
    url: () => `postgres://postgres:postgres@127.0.0.1:${port}/${database}`,
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await ended;
    },
  };
}
