/** `npm run cluster`: its refusals, and the ways to end it. `docs/rehearsal.test.ts` plays its usual commands. */

import { spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import pg from "pg";
import { describe, expect, test } from "vitest";
import { ROOT } from "../../scripts/step.ts";
import { follow, type Running, whyNoTerminal } from "../adapters/apps/command/process.ts";
import { whyNoCluster } from "../support/cluster/mod.ts";
import { alive, commandOf, tree } from "../support/cluster/processes.ts";

const MAIN = join(ROOT, "scripts/cluster/main.ts");
const POLL = { timeout: 30_000 };

async function started(command = process.execPath, args = [MAIN]): Promise<Running> {
  const running = follow(spawn(command, args));
  await expect.poll(() => running.stdout(), POLL).toMatch(/db2 +running/);
  return running;
}

describe.skipIf(whyNoCluster())("npm run cluster", () => {
  test("refuses what a server's state does not allow, and goes on", async () => {
    const dialogue = [
      ["crash", 'There is no command "crash"'],
      ["kill", "Name the server"],
      ["kill db9", "The servers are db1 (primary), db2 (replica)"],
      ["thaw replica", "db2 is not frozen"],
      ["promote primary", "db1 is not a replica"],
      ["promote", "First type: kill db1"],
      ["rejoin", "There is no old primary"],
      ["rejoin db1", "db1 is the primary"],
      ["sql selec", "syntax error"],
      ["sql select 1; select current_user", '{"current_user":"app"}'],
      ["freeze primary", "db1  frozen   primary"],
      ["sql select 1", "thaw db1"],
      ["promote", "db1  frozen   old primary"],
      ["kill primary", "db2  down     primary"],
      ["rejoin", "restart db2"],
      ["restart primary", "db2  running  primary"],
      ["rejoin", "db1  running  replica of db2"],
    ];
    const running = await started();
    const { child, ended } = running;
    for (const [line, answer] of dialogue) {
      const { length } = running.stdout();
      child.stdin?.write(`${line}\n`);
      await expect.poll(() => running.stdout().slice(length), POLL).toContain(answer);
    }
    child.stdin?.end();
    expect(await ended).toMatchObject({ code: 0, stderr: "" });
  });

  test("lets nobody in without the password", async () => {
    const running = await started();
    const { child, ended } = running;
    const url = new URL(/DATABASE_URL=(.*)/.exec(running.stdout())?.[1] ?? "");
    url.password = "wrong";
    await expect(new pg.Client(url.href).connect()).rejects.toMatchObject({ code: "28P01" });
    child.stdin?.end();
    await ended;
  });

  test.skipIf(process.platform !== "linux")(
    "frees a killed server's shared memory at its rejoin",
    async () => {
      const running = await started();
      const servers = tree(running.child.pid!).map(String);
      /** The fifth column is the process that created the segment. */
      const segments = () =>
        readFileSync("/proc/sysvipc/shm", "utf8").split("\n").filter((line) =>
          servers.includes(line.trim().split(/ +/)[4] ?? "")
        );
      expect(segments()).toHaveLength(2);
      running.child.stdin?.end("kill db1\npromote\nrejoin\n");
      expect((await running.ended).stdout).toContain("db1  running  replica of db2");
      expect(segments()).toEqual([]);
    },
  );

  /** Ends it beside a frozen server, and returns the processes and folders that remain. */
  async function leftovers(running: Running, end: () => void): Promise<unknown[]> {
    running.child.stdin?.write("freeze replica\n");
    await expect.poll(() => running.stdout(), POLL).toMatch(/db2 +frozen/);
    const processes = tree(running.child.pid!);
    const data = processes.flatMap((pid) => / -D (\S+)/.exec(commandOf(pid))?.[1] ?? []);
    expect(data).toHaveLength(2);
    end();
    expect((await running.ended).code).toBe(0);
    return [
      ...processes.filter(alive),
      ...data.map((path) => dirname(dirname(path))).filter(existsSync),
    ];
  }

  test.each(["SIGINT", "SIGTERM", "SIGHUP"] as const)("leaves nothing after %s", async (signal) => {
    const running = await started();
    expect(await leftovers(running, () => running.child.kill(signal))).toEqual([]);
  });

  test.skipIf(whyNoTerminal()).each([["Ctrl-C", "\x03"], ["Ctrl-D", "\x04"], ["quit", "quit\n"]])(
    "leaves nothing after %s in a terminal",
    async (_, keys) => {
      const args = ["-qec", `exec '${process.execPath}' '${MAIN}'`, "/dev/null"];
      const running = await started("script", args);
      expect(await leftovers(running, () => running.child.stdin?.write(keys))).toEqual([]);
    },
  );
});
