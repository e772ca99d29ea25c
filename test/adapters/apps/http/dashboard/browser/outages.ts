/**
 * `npm run test:operator`, about four minutes: the README's Worker with a fresh isolate for every request. A replica
 * dies and returns, then the primary. Checks the dashboard, `status`, `/metrics` and `/ready` at each step.
 *
 * Saves screenshots in `.tmp/outages/`. Those in `docs/` are `primary-down-*.png`, taken with Debian's `fonts-inter` and
 * reduced by `pngquant`.
 */

import assert from "node:assert/strict";
import { join } from "node:path";
import process from "node:process";
import { ROOT } from "../../../../../../scripts/step.ts";
import { startCluster, until } from "../../../../../support/cluster/mod.ts";
import { ADMIN_TOKEN as token, deploy } from "../../../../../system/fleet/readme/deployment.ts";
import { run, startInTerminal } from "../../../command/process.ts";
import { startChromium } from "./chromium.ts";

const SCREENS = {
  light: { colorScheme: "light", viewport: { width: 1200, height: 870 } },
  dark: { colorScheme: "dark", viewport: { width: 1200, height: 870 } },
  phone: { colorScheme: "light", viewport: { width: 390, height: 844 }, deviceScaleFactor: 2 },
} as const;
const HEALTHY = "All endpoints are healthy";

process.env["FONTCONFIG_FILE"] = join(import.meta.dirname, "fonts.conf");
await using cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
const { primary, replicas: [replica] } = cluster;
assert(replica);
await primary.migrate("create table visits ()");
await cluster.waitCaughtUp();
await using site = await deploy(primary, replica);
await using browser = await startChromium();

const api = `${site.url}/db`;
const get = (route: string) =>
  fetch(api + route, { headers: { authorization: `Bearer ${token}` } });
const env = { HOLDFAST_URL: api, HOLDFAST_TOKEN: token };
const command = (...args: string[]) => run(args, env);
const watch = startInTerminal(["watch"], env);
using _watching = watch.child;

const openPage = await browser.newPage();
let streams = 0;
openPage.on("request", (request) => streams += Number(request.url().includes("/events")));
await openPage.goto(`${api}#token=${token}`);

/** Waits for the page that stays open. Everything else must then be right at its first request. */
async function step(name: string, headline: string, ...changes: string[]): Promise<void> {
  const isRight = (text: string): boolean =>
    [`${headline}\n`, "State of all processes", ...changes].every((part) => text.includes(part));
  let shown = "";
  await until(async () => {
    await (await fetch(site.url)).text();
    shown = await openPage.locator("main").innerText();
    return isRight(shown);
  }, { what: name, timeoutMs: 120_000, everyMs: 2_000, detail: () => shown });

  const [available, hasPrimary] = [headline === HEALTHY ? 2 : 1, name !== "primary-down"];
  const { code, stdout } = await command("status");
  console.log(`\n--- ${name}\n${stdout}`);
  assert.equal(code, headline === HEALTHY ? 0 : 1);
  for (const change of changes) assert(stdout.includes(change), change);

  const metrics = await (await get("/metrics")).text();
  for (const { port } of cluster.nodes) {
    for (const text of [shown, stdout]) assert(text.includes(`127.0.0.1:${port}`), text);
  }
  if (name === "replica-down") {
    assert.match(stdout, /^db2 .* down .* unknown /m);
    assert.doesNotMatch(metrics, /^holdfast_\w*lag_seconds/m);
  }
  assert.match(metrics, new RegExp(`^holdfast_endpoints_available ${available}$`, "m"));
  assert.match(metrics, new RegExp(`^holdfast_primary_known ${Number(hasPrimary)}$`, "m"));
  assert.match(metrics, /^holdfast_sharing_age_seconds \d/m);

  const ready = await get("/ready");
  assert.equal(ready.status, hasPrimary ? 200 : 503);
  assert.partialDeepStrictEqual(await ready.json(), { available, sharing: { state: "fresh" } });

  for (const [screen, options] of Object.entries(SCREENS)) {
    await using page = await browser.newPage(options);
    await page.goto(`${api}#token=${token}`);
    await page.getByRole("heading", { name: "History" }).waitFor();
    const text = await page.locator("main").innerText();
    const path = join(ROOT, `.tmp/outages/${name}-${screen}.png`);
    await page.screenshot({ path });
    assert(isRight(text), text);
  }
}

await step("healthy", HEALTHY);
await replica.kill();
await step("replica-down", "db2 is down", "db2 has been down");
await replica.start();
await step("replica-back", HEALTHY, "db2 was down");
await primary.kill();
await step("primary-down", "The primary, db1, is unavailable", "db1 has been down");
await primary.start();
await step("primary-back", HEALTHY, "db1 was down", "db2 was down");
assert.equal(await openPage.locator(".strip .down").count(), 2);
await command("isolate", "db2");
await step("isolated", "db2 is isolated", "db2 has been isolated");
assert(streams > 1, "The page never renewed its stream");
assert(watch.stdout().includes("db1 was down"), "watch did not list the outage");
assert(!watch.stdout().includes("was lost"), "watch took a renewal for a lost connection");
