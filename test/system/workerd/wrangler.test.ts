import { spawn } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { journey } from "../../package/examples/journey.ts";
import { until, whyNoCluster } from "../../support/cluster/mod.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const missing = whyNoCluster();
if (missing) console.error(missing);

interface Run {
  said: string;
  readonly type: (line: string) => void;
  readonly stop: () => void;
  readonly ended: Promise<number | null>;
}

function run(...args: string[]): Run {
  const child = spawn(process.execPath, args, {
    cwd: ROOT,
    env: {
      ...process.env,
      WRANGLER_SEND_METRICS: "false",
      WRANGLER_HIDE_BANNER: "true",
      CLOUDFLARE_CF_FETCH_ENABLED: "false",
    },
    stdio: ["pipe", "pipe", "pipe"],
  });
  const running: Run = {
    said: "",
    type: (line) => child.stdin.write(`${line}\n`),
    stop: () => child.kill("SIGINT"),
    ended: new Promise((resolve) => child.once("close", resolve)),
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk: Buffer) => running.said += chunk.toString());
  }
  return running;
}

/** What a stream says until it has said that. */
async function readUntil(response: Response, what: RegExp): Promise<string> {
  let said = "";
  const decoder = new TextDecoder();
  for await (const chunk of response.body ?? []) {
    said += decoder.decode(chunk, { stream: true });
    if (what.test(said)) return said;
  }
  throw new Error(`It ended before ${what}: ${said}`);
}

describe("wrangler.toml", () => {
  test("can be deployed", async () => {
    const outdir = mkdtempSync(join(tmpdir(), "holdfast-deploy-"));
    try {
      const wrangler = join(ROOT, "node_modules/wrangler/bin/wrangler.js");
      const deploy = run(wrangler, "deploy", "--dry-run", "--outdir", outdir);
      expect([await deploy.ended, deploy.said]).toEqual([0, expect.any(String)]);
      for (
        const bound of [
          "HOLDFAST",
          "HoldfastCoordinator",
          "POOL",
          "HoldfastPool",
          "HOLDFAST_KV",
          "READ_PREFERENCE",
        ]
      ) {
        expect(deploy.said).toContain(bound);
      }
      expect(deploy.said).not.toContain("WARNING");
      expect(readdirSync(outdir)).toContain("worker.js");
    } finally {
      rmSync(outdir, { recursive: true, force: true });
    }
  });

  test.skipIf(missing)(
    `npm run dev serves orders, stats and the dashboard, and takes commands ${missing ?? ""}`,
    {
      timeout: 120_000,
    },
    async () => {
      const dev = run("scripts/dev.ts");
      try {
        const [, url = "", token = ""] = await until(() => {
          return /(http:\S+)\/health[^]*token (\w+)[^]*Ctrl-C/.exec(dev.said) ?? undefined;
        }, { what: "the Worker's address", timeoutMs: 45_000, detail: () => dev.said });
        const ask = async (path: string, given: string): Promise<Response> => {
          const headers = { authorization: `Bearer ${given}`, connection: "close" };
          return await fetch(`${url}${path}`, { headers });
        };
        expect((await ask("/stats", "wrong")).status).toBe(401);
        expect((await ask("/elsewhere", token)).status).toBe(404);
        const health = await ask("/health", token);
        expect([health.status, await health.json()]).toMatchObject([200, { status: "ok" }]);
        await journey((path, init) => {
          const headers = new Headers(init?.headers);
          headers.set("connection", "close");
          return fetch(`${url}${path}`, { ...init, headers });
        }, token);
        const stats = await (await ask("/stats", token)).text();
        expect(JSON.parse(stats)).toMatchObject({
          isolate: { endpoints: [{ id: "db1" }, { id: "db2" }, { id: "db3" }] },
          shared: { v: 1 },
        });
        expect(stats).not.toContain("postgres://");
        const page = await ask("/db", "");
        expect([page.status, await page.text()]).toEqual([200, expect.stringContaining("</html>")]);
        expect(await (await ask("/db/whoami", token)).json()).toMatchObject({ scopes: ["stats"] });
        const events = await ask("/db/events?stats=1000", token);
        expect(events.status).toBe(200);
        const heard = await readUntil(events, /event: stats\n[^]*event: stats\n/);
        expect(heard).toContain('"id":"db1"');

        const [, adminToken = ""] = /admin token: +\S+#token=(\w+)/.exec(dev.said) ?? [];
        dev.type("kill primary");
        await expect.poll(() => dev.said, { timeout: 30_000 }).toMatch(/db1 +down/);
        const promoted = await fetch(`${url}/db/failover`, {
          method: "POST",
          headers: { authorization: `Bearer ${adminToken}`, connection: "close" },
          body: JSON.stringify({ from: "db1", to: "db3" }),
        });
        expect(await promoted.json()).toMatchObject({ promoted: true });
        dev.type("status");
        await expect.poll(() => dev.said, { timeout: 30_000 }).toContain("db3  running  primary");
        dev.type("rejoin db2");
        await expect.poll(() => dev.said, { timeout: 30_000 }).toContain(
          "db2  running  replica of db3",
        );
        await expect.poll(async () => await (await ask("/db/stats", token)).json(), {
          timeout: 45_000,
        })
          .toMatchObject({ primary: "db3" });
        dev.type("quit");
        expect(await dev.ended).toBe(0);
      } finally {
        dev.stop();
        await dev.ended;
      }
    },
  );
});
