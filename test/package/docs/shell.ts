/**
 * Finds the commands of a page, and runs them in a shell.
 *
 * @module
 */

import { spawn, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { ROOT } from "../../../scripts/step.ts";
import { signalAll, tree } from "../../support/cluster/processes.ts";
import { GaveUp, until } from "../../support/cluster/wait.ts";
import { type Environment, follow, type Running } from "../../adapters/apps/command/process.ts";

/** Turns off the tools' downloads, update checks and telemetry. */
const OFFLINE = {
  npm_config_offline: "true",
  npm_config_update_notifier: "false",
  DENO_NO_UPDATE_CHECK: "1",
  NEXT_TELEMETRY_DISABLED: "1",
  WRANGLER_SEND_METRICS: "false",
  WRANGLER_HIDE_BANNER: "true",
  CLOUDFLARE_CF_FETCH_ENABLED: "false",
};

/** The page's inline code and lines of code blocks that match, in order. Throws if there are none. */
export function commandsIn(page: string, pattern: RegExp): readonly [string, ...string[]] {
  const text = readFileSync(join(ROOT, page), "utf8");
  const [first, ...more] = [...text.matchAll(/```\w*\n([^]*?)```|`([^`]+)`/g)]
    .flatMap(([, block, inline = ""]) => block?.split("\n") ?? [inline])
    .filter((line) => pattern.test(line));
  if (first === undefined) throw new Error(`${page} has no command like ${pattern}`);
  return [first, ...more];
}

/** Starts a script, which ends at its first failure. Disposal kills it with its child processes. */
export function shell(
  script: string,
  cwd: string,
  env: Environment = {},
  input: "ignore" | "pipe" = "ignore",
): Running & AsyncDisposable {
  const child = spawn("bash", ["-e", "-o", "pipefail", "-c", script], {
    cwd,
    env: { ...process.env, ...OFFLINE, ...env },
    stdio: [input, "pipe", "pipe"],
  });
  const running = follow(child);
  return {
    ...running,
    async [Symbol.asyncDispose]() {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (isRunning && child.pid !== undefined) signalAll(tree(child.pid), "SIGKILL");
      await running.ended;
    },
  };
}

/** Waits until the server that a script starts responds at `url`, and returns the response. */
export function responseOf(server: Running, url: string): Promise<Response> {
  return until(async () => {
    if (server.child.exitCode !== null) throw new GaveUp(JSON.stringify(await server.ended));
    return await fetch(url);
  }, { what: url, timeoutMs: 45_000, everyMs: 50, detail: () => server.stdout() });
}

/** Says which of these programs is not installed. */
export function whyNoProgram(...names: string[]): string | undefined {
  const name = names.find((each) => spawnSync(each, ["--version"]).error !== undefined);
  return name === undefined ? undefined : `(skipped: install ${name})`;
}
