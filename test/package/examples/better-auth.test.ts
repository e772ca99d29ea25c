/** `examples/better-auth` as it is, in a process of its own, over a primary and a replica that lags. */

import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../../scripts/step.ts";
import { laggingGround } from "../../support/cluster/lagging.ts";
import { until, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

test("examples/better-auth type-checks", async () => {
  expect(await run("tsc", ["-p", "examples/better-auth"])).toMatchObject({ code: 0, stdout: "" });
});

describe.skipIf(missing)(`examples/better-auth ${missing ?? ""}`, () => {
  const ground = laggingGround([]);
  let child: ChildProcess;
  let url = "";
  let said = "";
  let folder = "";
  beforeAll(async () => {
    // Below the packages that it imports; `holdfast` is its sources.
    folder = mkdtempSync(join(ROOT, "node_modules", ".better-auth-"));
    const outfile = join(folder, "main.mjs");
    await build({
      entryPoints: ["examples/better-auth/main.ts"],
      absWorkingDir: ROOT,
      bundle: true,
      platform: "node",
      format: "esm",
      packages: "external",
      outfile,
    });
    const port = await freePort();
    url = `http://127.0.0.1:${port}`;
    child = spawn("node", [outfile], {
      env: {
        ...process.env,
        PORT: `${port}`,
        DATABASE_URLS: ground.cluster.nodes.map((node) => node.url()).join(" "),
        BETTER_AUTH_URL: url,
        BETTER_AUTH_SECRET: "only this test knows it, and nobody else",
      },
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on("data", (chunk: Buffer) => said += chunk.toString());
    }
    const isUp = () => fetch(`${url}/me`).then(({ status }) => status === 401, () => false);
    await until(isUp, { what: "examples/better-auth", timeoutMs: 60_000, detail: () => said });
  });
  afterAll(() => {
    child?.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });

  const post = (path: string, body: object): Promise<Response> =>
    fetch(`${url}/api/auth/${path}`, {
      method: "POST",
      headers: { "content-type": "application/json", origin: url },
      body: JSON.stringify(body),
    });
  const me = (signedIn: Response): Promise<Response> =>
    fetch(`${url}/me`, {
      headers: { cookie: signedIn.headers.getSetCookie()[0]?.split(";")[0] ?? "" },
    });

  test("a user is authenticated in the first request after sign-up or sign-in", async () => {
    const ada = { name: "Ada", email: "ada@example.com", password: "correct horse" };
    for (const answer of [await post("sign-up/email", ada), await post("sign-in/email", ada)]) {
      expect(answer.status).toBe(200);
      expect(await (await me(answer)).json()).toMatchObject({ name: "Ada" });
    }
    expect((await post("sign-in/email", { ...ada, password: "wrong" })).status).toBe(401);
  });

  test("a user stays authenticated after the primary is killed", async () => {
    const signedIn = await post("sign-in/email", {
      email: "ada@example.com",
      password: "correct horse",
    });
    await ground.cluster.waitCaughtUp();
    await ground.cluster.primary.kill();
    expect(await (await me(signedIn)).json()).toMatchObject({ name: "Ada" });
  });

  test("exits with status 0 on SIGTERM", async () => {
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGTERM");
    expect([await ended, said]).toEqual([0, expect.any(String)]);
  });
});
