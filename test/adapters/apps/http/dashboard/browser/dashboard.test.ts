/**
 * The dashboard as people have it: Debian's Chromium on a real cluster whose servers die.
 */

import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { runLoad } from "../../../../../../examples/demo/load.ts";
import { type Served, serveDashboard } from "../../../../../../examples/demo/served.ts";
import { buildStage, type Stage } from "../../../../../../examples/demo/stage.ts";
import { freshTally } from "../../../../../../examples/demo/tally.ts";
import { startProxy, whyNoCluster } from "../../../../../support/cluster/mod.ts";
import { statsWithChanges } from "../../../../telemetry/full-stats.ts";
import { startChromium, whyNoChromium } from "./chromium.ts";
import { act, isInView, PHONE, rowOf, violationsOf } from "./page-parts.ts";

const missing = whyNoChromium() ?? whyNoCluster();
if (missing !== undefined) console.warn(missing);

/** A limit against a hang: the machine may be busy with other tests. */
const PATIENCE_MS = 60_000;

describe.skipIf(missing !== undefined)(`the dashboard in a browser ${missing ?? ""}`, () => {
  let stage: Stage;
  let served: Served;
  let browser: Browser;
  let load: Promise<void>;
  const over = new AbortController();
  /** Whatever a page complained of, or asked of somebody else. */
  const wrong: string[] = [];

  const open = async (
    link: string,
    options: Parameters<Browser["newContext"]>[0] = {},
  ): Promise<Page> => {
    const context = await browser.newContext({
      viewport: { width: 1280, height: 900 },
      ...options,
    });
    context.setDefaultTimeout(PATIENCE_MS);
    const page = await context.newPage();
    page.on("console", (message) => {
      if (message.type() === "error" || message.type() === "warning") wrong.push(message.text());
    });
    page.on("pageerror", ({ message }) => wrong.push(message));
    page.on("request", (request) => {
      const isOurs = request.url().startsWith("data:") ||
        new URL(request.url()).origin === new URL(link).origin;
      if (!isOurs) wrong.push(`asked ${request.url()}`);
    });
    await page.goto(link);
    return page;
  };

  beforeAll(async () => {
    stage = await buildStage();
    served = await serveDashboard(stage.db, 0);
    browser = await startChromium();
    load = runLoad({
      db: stage.db,
      tally: freshTally(),
      readers: 2,
      writers: 1,
      now: () => performance.now(),
      signal: over.signal,
      cancel: over.signal,
    });
  });
  afterAll(async () => {
    over.abort();
    await load;
    await browser?.close();
    await served?.[Symbol.asyncDispose]();
    await stage?.[Symbol.asyncDispose]();
  });

  test("a link with a token signs in, removes the token from the URL, and lists the primary first", async () => {
    const page = await open(served.steer);
    await page.getByRole("heading", { name: "All endpoints are healthy" }).waitFor();
    expect(page.url()).toBe(served.url);
    expect(await page.getByRole("heading", { level: 3 }).allTextContents())
      .toEqual(["north", "south", "west"]);
    await page.reload();
    await page.getByRole("heading", { name: "north", level: 3 }).waitFor();
    await page.context().close();
  });

  test("a killed replica shows as down, and as healthy after its restart", async () => {
    const page = await open(served.look);
    await rowOf(page, "west").getByText("Healthy", { exact: true }).waitFor();
    await stage.nodeOf("west").kill();
    await page.getByRole("heading", { name: "west is down" }).waitFor();
    await rowOf(page, "west").getByText("circuit open").waitFor();
    await stage.bringBack(stage.nodeOf("west"));
    await rowOf(page, "west").getByText("Healthy", { exact: true }).waitFor();
    await page.getByText("west is back").first().waitFor();
    expect(stage.db.stats().endpoints.find(({ id }) => id === "west")?.health).toBe("alive");
    await page.context().close();
  });

  test("a replica isolated by keyboard shows as isolated until it is released", async () => {
    const page = await open(served.steer);
    await page.getByRole("button", { name: "Actions for south" }).press("Enter");
    await page.getByRole("button", { name: /^Isolate…/ }).filter({ visible: true }).press("Enter");
    await page.getByRole("dialog", { name: "Isolate south?" }).waitFor();
    await page.getByRole("button", { name: "Isolate", exact: true }).press("Enter");
    await rowOf(page, "south").getByText("Isolated", { exact: true }).waitFor();
    expect(stage.db.stats().endpoints.find(({ id }) => id === "south")?.circuit).toBe("isolated");
    await act(page, "south", /^Release/);
    await rowOf(page, "south").getByText("circuit closed").waitFor();
    await page.getByText("operator: release south").waitFor();
    await page.context().close();
  });

  test("the count of a repeated event is set apart from its text", async () => {
    const page = await open(served.look);
    await page.getByRole("heading", { name: "north", level: 3 }).waitFor();
    for (let i = 0; i < 3; i++) {
      await expect(stage.db.query("select 1 / 0")).rejects.toThrow("division by zero");
    }
    const entry = page.locator(".event-log li p").filter({ hasText: /QUERY.*3 times/ });
    expect(await entry.innerText()).toBe("Call failed: QUERY (3 times)");
    await page.context().close();
  });

  test("the dialog warns before the primary is removed", async () => {
    const page = await open(served.steer);
    await act(page, "north", /^Remove….*north$/);
    expect(await page.getByRole("dialog", { name: "Remove north?" }).textContent())
      .toContain("This endpoint is the primary");
    await page.context().close();
  });

  test("the failover dialog shows the plan, and promotes the replica when confirmed", async () => {
    const page = await open(served.steer);
    await rowOf(page, "south").getByText("Healthy", { exact: true }).waitFor();
    await act(page, "south", /^Promote to primary/);
    const dialog = page.getByRole("dialog", { name: "Promote south to primary?" });
    await dialog.getByText("south catches up with north, and is promoted")
      .waitFor();
    await dialog.getByRole("button", { name: "Switch over" }).click();
    await dialog.getByText("south is the primary now").waitFor();
    expect(stage.db.stats().primary).toBe("south");
    await dialog.getByRole("button", { name: "Close" }).click();
    // The old one is made a replica by the stage's own hook.
    await rowOf(page, "north").getByText("replica", { exact: true }).waitFor();
    expect(await page.getByRole("heading", { level: 3 }).first().textContent()).toBe("south");
    await page.context().close();
  });

  test("the dialog keeps the confirmed plan if the old primary dies during the request", async () => {
    const page = await open(served.steer);
    let letGo = (): void => {};
    const isSeen = new Promise<void>((resolve) => letGo = resolve);
    await page.route("**/failover", async (route) => {
      await isSeen;
      await route.fulfill({ json: { to: "west", promoted: true, elapsedMs: 1 } });
    });
    await act(page, "west", /^Promote to primary/);
    const dialog = page.getByRole("dialog", { name: "Promote west to primary?" });
    await dialog.getByRole("button", { name: "Switch over" }).click();
    await stage.nodeOf("south").kill();
    await page.getByText("south is down", { exact: true }).waitFor();
    expect(await dialog.textContent()).toContain("No data is lost");
    letGo();
    await dialog.getByText("west is the primary now").waitFor();
    await page.context().close();
    await stage.bringBack(stage.nodeOf("south"));
  });

  test("a token with only the stats scope gets no admin buttons", async () => {
    const page = await open(served.look);
    await page.getByRole("heading", { name: "south", level: 3 }).waitFor();
    expect(await page.getByRole("button", { name: /Actions|Add/ }).count()).toBe(0);
    await page.context().close();
  });

  test("an invalid token shows an error, and a valid token then signs in", async () => {
    const page = await open(`${served.url}#token=hf_wrong`);
    await page.getByRole("alert").filter({ hasText: "This token is invalid or has expired" })
      .waitFor();
    // The browser itself tells of every answer that is an error.
    expect(wrong.splice(0)).toEqual([expect.stringContaining("401")]);
    await page.getByLabel("Token").fill(new URL(served.look).hash.slice("#token=".length));
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("heading", { name: "south", level: 3 }).waitFor();
    await page.context().close();
  });

  test("a reload while the server fails keeps the token, and signs in once it answers", async () => {
    const page = await open(served.look);
    await page.getByText("Live", { exact: true }).waitFor();
    await page.route("**/whoami", (route) => route.fulfill({ status: 502, body: "Bad Gateway" }));
    await page.reload();
    await page.getByRole("alert").filter({ hasText: "status 502" }).waitFor();
    await page.reload();
    await page.getByRole("alert").filter({ hasText: "keeps your token" }).waitFor();
    await page.unroute("**/whoami");
    await page.getByText("Live", { exact: true }).waitFor();
    await page.context().close();
    expect(wrong.splice(0).filter((said) => !said.includes("502"))).toEqual([]);
  });

  test("a token that is pasted with quotes signs in, and one with another character is named as the cause", async () => {
    const page = await open(served.url);
    const token = new URL(served.look).hash.slice("#token=".length);
    await page.getByLabel("Token").fill(`${token.slice(0, 9)}…`);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("alert").filter({ hasText: "a character that is not ASCII" }).waitFor();
    await page.getByLabel("Token").fill(` “${token}”\u200B`);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByText("Live", { exact: true }).waitFor();
    await page.getByRole("button", { name: "Sign out" }).click();
    await expect.poll(() => page.title()).toBe("holdfast");
    await page.context().close();
  });

  test("on a phone, a lost connection and a failed action are in view, and the page reconnects", async () => {
    await using proxy = await startProxy(Number(new URL(served.url).port));
    const page = await open(proxy.via(served.steer), PHONE);
    stage.db.isolate("west");
    await rowOf(page, "west").getByText("Isolated", { exact: true }).waitFor();
    await proxy.behave({ kind: "refuse" });
    await act(page, "west", /^Release/);
    const failed = page.getByText(
      /^Releasing west failed. The server is not responding. The action may/,
    );
    const lost = page.getByText(/Connection lost, last update \d/);
    await Promise.all([failed.waitFor(), lost.waitFor()]);
    expect(await page.evaluate(() => scrollY), "scrolled down").toBeGreaterThan(0);
    expect([await isInView(failed), await isInView(lost)]).toEqual([true, true]);
    await expect.poll(() => page.title()).toBe("Connection lost · holdfast");
    expect(await violationsOf(page)).toEqual([]);
    stage.db.release("west");
    await proxy.behave({ kind: "pass" });
    await page.getByText("Live", { exact: true }).waitFor();
    await expect.poll(() => page.title()).not.toContain("lost");
    await page.context().close();
    // The browser itself tells of every request that fails.
    expect(wrong.splice(0).filter((said) => !said.includes("net::ERR"))).toEqual([]);
  });

  test.each(
    [
      ["light", { colorScheme: "light" }],
      ["dark", { colorScheme: "dark" }],
      ["on a phone", { colorScheme: "light", ...PHONE }],
    ] as const,
  )("has no serious accessibility violation and no horizontal overflow: %s", async (_, options) => {
    const page = await open(served.steer, options);
    await page.getByRole("heading", { name: "south", level: 3 }).waitFor();
    const found = [await violationsOf(page)];
    await page.getByRole("button", { name: "Actions for west" }).click();
    found.push(await violationsOf(page));
    await page.getByRole("button", { name: /^Remove…/ }).filter({ visible: true }).click();
    found.push(await violationsOf(page));
    await page.getByRole("button", { name: "Cancel" }).click();
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByLabel("Token").waitFor();
    found.push(await violationsOf(page));
    expect(found.flat()).toEqual([]);
    const [content, window] = await page.evaluate(() => [
      document.documentElement.scrollWidth,
      innerWidth,
    ]);
    expect(content).toBe(window);
    await page.context().close();
  });

  test("a phone shows an outage of seconds on a strip of weeks, and says when the store is lost", async () => {
    const page = await open(served.look, { ...PHONE, timezoneId: "UTC" });
    const stats = await statsWithChanges();
    await page.route(
      "**/events?*",
      (route) => route.fulfill({ body: `data: ${JSON.stringify({ at: stats.at, stats })}\n\n` }),
    );
    await page.reload();
    await page.getByText("11 days ago").waitFor();
    expect(await page.locator(".history li").last().innerText())
      .toMatch(/10 Jan 2026, 00:00:00\s+a was down for 45 s: refused/);
    const [strip, outage, isolation] = await Promise.all(
      [".strip", ".strip .down", ".strip .manual"].map((bar) =>
        page.locator(bar).first().evaluate((element): DOMRect =>
          element.getBoundingClientRect().toJSON()
        )
      ),
    ) as [DOMRect, DOMRect, DOMRect];
    expect(outage.width).toBeGreaterThanOrEqual(4);
    expect((strip.right - outage.right) / strip.width).toBeCloseTo(10 / 11);
    expect(isolation.right).toBeCloseTo(strip.right);
    Object.assign(stats.sharing, { state: "lost" });
    await page.locator(".notice", { hasText: "the store could not be read" }).waitFor();
    await page.context().close();
  });

  test("no page logged an error or sent a request to another origin", () => {
    expect(wrong).toEqual([]);
  });
});
