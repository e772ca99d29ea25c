import { spawn } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { until, whyNoCluster } from "../../support/cluster/mod.ts";

const program = fileURLToPath(new URL("../../../examples/demo/main.ts", import.meta.url));
const missing = whyNoCluster();
if (missing) console.error(missing);

test.skipIf(missing)(
  `npm run demo -- --serve serves the dashboard, fails over on request during a fault, and ends on Ctrl-C ${
    missing ?? ""
  }`,
  { timeout: 240_000 },
  async () => {
    const demo = spawn(process.execPath, [
      program,
      "--serve",
      "--seconds=12",
      "--readers=2",
      "--writers=1",
    ]);
    const ended = new Promise((resolve) => demo.once("close", resolve));
    let said = "";
    for (const stream of [demo.stdout, demo.stderr]) {
      stream.on("data", (chunk: Buffer) => said += chunk.toString());
    }
    const printed = (line: RegExp) =>
      until(() => line.exec(said) ?? undefined, {
        what: String(line),
        timeoutMs: 100_000,
        detail: () => said,
      });
    try {
      const [, url = "", token = ""] = await printed(/The dashboard: +(http:\S+)#token=(\S+)/);
      const page = await fetch(url);
      expect(page.headers.get("content-security-policy")).toContain("default-src 'none'");
      expect(await page.text()).toContain("</html>");
      const headers = { authorization: `Bearer ${token}` };
      const caller = await (await fetch(`${url}whoami`, { headers })).json();
      expect(caller).toMatchObject({ name: "operator", scopes: ["admin"] });
      await printed(/south is killed/);
      // The request of the dashboard's button, which test/adapters/apps/http/dashboard/browser presses.
      const failover = await fetch(`${url}failover`, {
        method: "POST",
        headers: { ...headers, "content-type": "application/json" },
        body: JSON.stringify({ from: "north", to: "west" }),
      });
      expect(await failover.json()).toMatchObject({ to: "west", promoted: true });
      await printed(/is thawed[^]*west is killed[^]*writes acknowledged/);
    } finally {
      demo.kill("SIGINT");
    }
    expect([await ended, said]).toEqual([0, expect.stringContaining("Every server is stopped")]);
    expect(said).toMatch(
      /Round 1: [1-9]\d* reads, 0 failed; [1-9]\d* writes acknowledged, 0 lost/,
    );
  },
);
