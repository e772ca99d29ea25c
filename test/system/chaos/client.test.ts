import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { expect, onTestFinished, test } from "vitest";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { commandOf, tree, waitGoneSync } from "../../support/cluster/processes.ts";
import { Client } from "./client.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** A process's end of a pipe is open until the last of its threads is gone. */
function waitForPipe(pid: number): void {
  const threads = `/proc/${pid}/task`;
  while (existsSync(threads) && readdirSync(threads).length > 1);
}

test.skipIf(missing)(
  `a command to a client process that was just killed rejects ${missing ?? ""}`,
  async () => {
    await using cluster = await startCluster({ replicas: 0 });
    const folder = mkdtempSync(join(tmpdir(), "holdfast-client-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const url = cluster.primary.url();
    const endpoints = [{ id: "a", role: "primary", url, followAt: new URL(url).host }] as const;
    await using client = new Client({
      name: "c1",
      folder,
      seed: 1,
      endpoints,
      promoter: "operator",
    });
    await client.start();
    const [pid = 0] = tree(process.pid).filter((one) => commandOf(one).includes("client-process"));
    const killed = client.kill();
    // Blocks, so that this process hears of the exit only when it is idle next.
    expect(waitGoneSync([pid], 5_000)).toBe(true);
    waitForPipe(pid);
    expect(client.alive).toBe(true);
    await expect(client.tell({ do: "dieAt", events: null })).rejects.toThrow(
      'c1 ended instead of doing "dieAt"',
    );
    expect(client.alive).toBe(false);
    await killed;
  },
);
