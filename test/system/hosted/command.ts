/** Starts the command for its tests. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { ROOT } from "../../../scripts/step.ts";

/** Saves each start the stripping of types. */
const NODE_COMPILE_CACHE = join(ROOT, ".tmp", "hosted-compile-cache");

export interface Ended {
  readonly code: number | null;
  readonly output: string;
  /** The names of the checks that failed. */
  readonly failed: readonly string[];
  readonly rows: readonly string[];
}

export interface Running {
  readonly ended: Promise<Ended>;
  /** Sends SIGINT to the process group, as a terminal does. */
  interrupt(): void;
}

/** Only `PATH` is inherited, so that a developer's own URL is never used. */
export function start(
  env: Record<string, string>,
  command = "node test/system/hosted/main.ts",
): Running {
  const [program = "", ...args] = command.split(" ");
  const child = spawn(program === "node" ? process.execPath : program, args, {
    cwd: ROOT,
    env: {
      PATH: process.env["PATH"],
      npm_config_update_notifier: "false",
      NODE_COMPILE_CACHE,
      ...env,
    },
    detached: true,
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => output += text);
  }
  const ended = once(child, "close").then((): Ended => ({
    code: child.exitCode,
    output,
    failed: output.match(/(?<=^FAILED +)\S.*/gm) ?? [],
    rows: output.match(/^\|.*/gm) ?? [],
  }));
  return { ended, interrupt: () => void process.kill(-Number(child.pid), "SIGINT") };
}
