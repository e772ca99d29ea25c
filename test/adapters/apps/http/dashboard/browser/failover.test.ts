/**
 * What the dashboard, `status` and the metrics say around a failover of real servers. `HOLDFAST_SCREENSHOTS=1` saves the
 * pages in `.tmp/failover/`.
 */

import { join } from "node:path";
import process from "node:process";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT } from "../../../../../../scripts/step.ts";
import {
  type ClusterNode,
  failoverGrants,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../../support/cluster/mod.ts";
import { IS_SHORT } from "../../../../../support/short.ts";
import { whyNoRedis } from "../../../../stores/redis/redis-server.ts";
import { run } from "../../../command/process.ts";
import { startChromium, whyNoChromium } from "./chromium.ts";
import { act, isInView, PHONE, rowOf, violationsOf } from "./page-parts.ts";
import { type Site, twoIsolates, twoProcesses } from "./sites.ts";

const missing = whyNoChromium() ?? whyNoCluster() ?? whyNoRedis();
if (missing !== undefined) console.warn(missing);

/** A limit against a hang: the machine may be busy with other tests. */
const PATIENCE_MS = 90_000;
const BOTH = [["two isolates", twoIsolates], ["two processes", twoProcesses]] as const;
const SET_UPS = BOTH.slice(0, IS_SHORT ? 1 : 2);

let browser: Browser;

/** Three servers, and a page for each of two sites: the other one's on a phone. */
async function setUp(start: typeof twoProcesses, grants = failoverGrants()) {
  await using resources = new AsyncDisposableStack();
  const cluster = resources.use(
    await startCluster({ names: ["db1", "db2", "db3"], auth: "scram-sha-256", grants }),
  );
  const [db1, db2, db3] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  const sites = resources.use(await start(cluster));
  const open = async (site: Site, options: object): Promise<Page> => {
    const page = resources.use(await browser.newPage(options));
    page.setDefaultTimeout(PATIENCE_MS);
    await page.goto(site.link);
    await page.getByRole("heading", { name: "All endpoints are healthy" }).waitFor();
    return page;
  };
  const page = await open(sites.one, { viewport: { width: 1200, height: 900 } });
  const phone = await open(sites.other, PHONE);
  const owned = resources.move();
  return {
    ...sites,
    cluster,
    db1,
    db2,
    db3,
    page,
    phone,
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

async function save(page: Page, name: string): Promise<void> {
  if (process.env["HOLDFAST_SCREENSHOTS"] !== "1") return;
  const path = join(ROOT, `.tmp/failover/${name}-${page.viewportSize()?.width}.png`);
  await page.screenshot({ path, fullPage: await page.getByRole("dialog").count() === 0 });
}

async function askToPromote(page: Page, id: string) {
  await act(page, id, /^Promote to primary/);
  return page.getByRole("dialog", { name: `Promote ${id} to primary?` });
}

const alertOf = (page: Page, rule: string) => page.locator(".alerts li", { hasText: rule });
const lagOf = (page: Page, id: string) => rowOf(page, id).locator(".lag dd").innerText();

/** The history of one server, the oldest line first. A duration grows until its state ends. */
async function historyOf(page: Page, id: string): Promise<string[]> {
  const older = page.locator(".history").getByRole("button", { name: /older$/ });
  if (await older.count() > 0) await older.click();
  const lines = await page.locator(".history li p").allInnerTexts();
  return lines.filter((line) => line.startsWith(id)).reverse()
    .map((line) => line.replace(/ for (\d+ (s|min)|a moment)/, "").replace("has been", "was"));
}

describe.skipIf(missing !== undefined)(`a failover in the dashboard ${missing ?? ""}`, {
  timeout: 300_000,
}, () => {
  beforeAll(async () => {
    browser = await startChromium();
  });
  afterAll(() => browser?.close());

  test("a Worker that can only promote says so, and shows the replica that is left behind", async () => {
    await using s = await setUp(twoIsolates);
    const { page, phone, db1, db2, db3 } = s;
    expect(await page.getByRole("button", { name: /^(Add|Remove)/, includeHidden: true }).count())
      .toBe(0);
    await db3.kill();
    await page.locator(".history li", { hasText: "db3 has been down" }).waitFor();
    await db3.start();
    await page.locator(".history li", { hasText: "db3 came back" }).waitFor();
    const before = await historyOf(page, "db3");

    let dialog = await askToPromote(phone, "db2");
    await dialog.getByText("db1 is running, and this connection cannot stop its writes").waitFor();
    await save(phone, "worker-dialog");
    await dialog.getByRole("button", { name: "Cancel" }).click();

    await db1.kill();
    dialog = await askToPromote(page, "db2");
    await dialog.getByText("This connection cannot fence db1").waitFor();
    await page.getByText("Writes are stopped").waitFor();
    expect(await dialog.innerText()).toContain("db3 will stay with db1");
    expect(await dialog.innerText()).not.toMatch(/disconnected|No data is lost/);
    await save(page, "worker-dialog");
    await dialog.getByRole("button", { name: "Fail over" }).click();
    await dialog.getByText("db2 is the primary now").waitFor();
    await dialog.getByRole("button", { name: "Close" }).click();

    await db2.query("create table only_here ()");
    await alertOf(page, "replicationStopped").waitFor();
    await db1.start();
    await db3.waitStreamingFrom(db1);
    for (const one of [page, phone]) {
      await alertOf(one, "secondPrimary").waitFor();
      await rowOf(one, "db1").getByText("Stop it, so that no other client writes").waitFor();
      await rowOf(one, "db3").getByText("lacks the writes of the primary").waitFor();
    }

    // A Worker ends the stream after 30 s. By then checks have seen db3 stream from db1.
    const events = await page.locator(".event-log li").allInnerTexts();
    await page.waitForResponse((response) => response.url().includes("/events?"));
    await rowOf(page, "db3").getByText("Point its primary_conninfo").waitFor();
    const later = await page.locator(".event-log li").allInnerTexts();
    expect(later.filter((line) => line.includes("took over from db1")))
      .toEqual([events.find((line) => line.includes("took over from db1"))]);
    expect(later.join()).not.toMatch(
      /db3 has no more health warnings|replicationStopped has ended/,
    );
    for (const one of [page, phone]) {
      expect(await lagOf(one, "db3")).toBe("unknown");
      expect(await alertOf(one, "replicationStopped").innerText()).toContain("(db3)");
      expect(await violationsOf(one)).toEqual([]);
      await save(one, "worker-left-behind");
    }
    const { stdout } = await run(["status"], s.other.env);
    expect(stdout).toMatch(/^db3 +outdated +outdated .* unknown /m);
    expect(stdout).toMatch(/^db3: It is a replica of timeline 1, and lacks the writes/m);
    expect(await (await s.one.request("/metrics")).text()).not.toMatch(/^holdfast_\w*lag_seconds/m);

    const refused = await s.one.request("/failover", "POST", { from: "db2", to: "db3" });
    expect((await refused.json()).error.message).toContain('make it follow "db2" first');

    const outdated = "db3 was outdated: not following the primary";
    expect(await historyOf(page, "db3")).toEqual([...before, outdated]);
    const [amber, promotion] = await Promise.all(
      [".strip >> nth=2 >> .warning", ".strip >> nth=1 >> .neutral"]
        .map((bar) => page.locator(bar).boundingBox()),
    );
    expect(Math.abs((amber?.x ?? NaN) - (promotion?.x ?? NaN)), "amber begins with the failover")
      .toBeLessThan(10);
    await s.cluster.rejoin(db3, db2);
    await phone.locator(".history li", { hasText: "db3 rejoined" }).waitFor();
    expect((await historyOf(phone, "db3")).slice(0, before.length + 1)).toEqual([
      ...before,
      outdated,
    ]);
    await save(page, "worker-rejoined");
  });

  test("the dialog names the replica that has writes which the chosen one lacks", async () => {
    await using s = await setUp(twoIsolates);
    const previewOf = async (to: string) =>
      (await (await s.one.request(`/failover?from=db1&to=${to}`)).json()).risks.join();
    await s.db2.kill();
    await s.db1.query("create table only_on_db3 ()");
    await s.cluster.waitCaughtUp();
    await s.db1.kill();
    await s.db2.start();
    await until(async () => (await previewOf("db2")).includes("db3 has changes that db2 lacks"), {
      what: "db2 to be back, and behind",
      timeoutMs: PATIENCE_MS,
      everyMs: 500,
    });
    expect(await previewOf("db3")).not.toContain("has changes that");
  });

  test("a process repoints the replicas, and its removal of the old primary ends no alert", async () => {
    await using s = await setUp(twoProcesses);
    const { page, phone, db1 } = s;
    await db1.kill();
    const dialog = await askToPromote(page, "db2");
    await dialog.getByText("db3 will replicate from db2").waitFor();
    await dialog.getByText("The replicas are disconnected from db1").waitFor();
    await dialog.getByRole("button", { name: "Fail over" }).click();
    await dialog.getByRole("button", { name: "Close" }).click();
    await s.db3.waitStreamingFrom(s.db2);
    await db1.start();
    for (const one of [page, phone]) await alertOf(one, "secondPrimary").waitFor();

    await act(page, "db1", /^Remove/);
    expect(await page.getByRole("dialog").innerText()).toContain("this process only");
    await save(page, "remove");
    await page.getByRole("button", { name: "Remove", exact: true }).click();
    await page.locator(".notice", { hasText: "other processes still use db1" }).waitFor();
    expect((await s.one.stats()).alerts.firing).toContain("secondPrimary");
    await phone.getByText("State of all processes").waitFor();
    await save(page, "removed");
  });

  test.each(SET_UPS)(
    "with %s, a replica that died while it was isolated is down after its release",
    async (_, start) => {
      await using s = await setUp(start);
      const { page, phone } = s;
      await act(page, "db3", /^Isolate/);
      await page.getByText("This applies to all processes").waitFor();
      await page.getByRole("button", { name: "Isolate", exact: true }).click();
      await rowOf(phone, "db3").getByText("Isolated", { exact: true }).waitFor();
      let dialog = await askToPromote(phone, "db3");
      await dialog.getByText("Release it first").waitFor();
      expect(await dialog.getByRole("button").allInnerTexts()).toEqual(["Cancel"]);
      await dialog.getByRole("button").click();
      const promote = async () =>
        (await (await s.one.request("/failover", "POST", { from: "db1", to: "db3" })).json()).error;
      expect((await promote()).message).toContain("release it first");

      await s.db3.kill();
      const released = page.waitForResponse("**/release");
      await act(page, "db3", /^Release/);
      const { endpoint } = await (await released).json();
      expect(endpoint).toMatchObject({ health: "down", circuit: "open", score: 0 });
      expect(endpoint.lagMs).toBeUndefined();
      for (const one of [page, phone]) {
        await rowOf(one, "db3").getByText("Down", { exact: true }).waitFor();
        expect(await lagOf(one, "db3")).toBe("unknown");
        expect(await one.locator(".event-log").innerText()).not.toContain("back in rotation");
      }
      dialog = await askToPromote(page, "db3");
      await dialog.getByText("db3 does not answer. Start it").waitFor();
      expect((await promote()).message).toContain("start it, or choose another replica");
    },
  );

  test.each(SET_UPS)(
    "with %s, a role without the grants is told them, and two promotions are an alert",
    async (name, start) => {
      await using s = await setUp(start, []);
      const { page, phone } = s;
      await s.db1.kill();
      const dialog = await askToPromote(phone, "db2");
      await dialog.getByRole("button", { name: "Fail over" }).click();
      const error = dialog.getByRole("alert").filter({ hasText: /grant the role .*pg_promote/ });
      await error.waitFor();
      await until(() => isInView(error), { what: "the error to be in view" });
      await save(phone, `no-grants-${name}`);
      await dialog.getByRole("button", { name: "Cancel" }).click();
      await phone.locator(".event-log li", { hasText: /Failover from db1 to db2 failed: .*grant/ })
        .waitFor();

      await Promise.all([s.db2.promote(), s.db3.promote()]);
      for (const one of [page, phone]) await alertOf(one, "secondPrimary").waitFor();
      const advice = page.locator(".advice", { hasText: "reports itself as the primary" });
      expect(await advice.innerText()).toContain("only after a new base backup");
      await save(page, `two-promoted-${name}`);
    },
  );
});
