/**
 * `node test/adapters/http/dashboard/browser/pictures.ts`: the dashboard's pictures in `docs/`, of a real cluster that has been through something.
 * With Debian's `fonts-inter` they look as on people's own machines, with `pngquant` they are small.
 */

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { runLoad } from "../../../../../examples/demo/load.ts";
import { serveDashboard } from "../../../../../examples/demo/served.ts";
import { buildStage } from "../../../../../examples/demo/stage.ts";
import { freshTally } from "../../../../../examples/demo/tally.ts";
import { ROOT } from "../../../../../scripts/step.ts";
import { startChromium } from "./chromium.ts";

const PICTURES = [
  ["light", { colorScheme: "light", viewport: { width: 1200, height: 900 } }],
  ["dark", { colorScheme: "dark", viewport: { width: 1200, height: 900 } }],
  ["phone", { colorScheme: "light", viewport: { width: 390, height: 844 }, deviceScaleFactor: 2 }],
] as const;

process.env["FONTCONFIG_FILE"] = join(ROOT, "test/adapters/http/dashboard/browser/fonts.conf");
await using stage = await buildStage();
await using served = await serveDashboard(stage.db, 0);
const over = new AbortController();
const load = runLoad({
  db: stage.db,
  tally: freshTally(),
  readers: 4,
  writers: 2,
  now: () => performance.now(),
  signal: over.signal,
  cancel: over.signal,
});
const browser = await startChromium();
try {
  const pages = [];
  for (const [name, options] of PICTURES) {
    const page = await (await browser.newContext(options)).newPage();
    await page.goto(served.steer);
    pages.push({ name, page });
  }
  const [north, west] = [stage.nodeOf("north"), stage.nodeOf("west")];
  await sleep(40_000);
  await north.kill();
  await sleep(15_000);
  await stage.bringBack(north);
  await sleep(45_000);
  await west.kill();
  await sleep(8_000);
  for (const { name, page } of pages) {
    // Taking one slows the rest of the machine down, and the next one would show it.
    await sleep(5_000);
    const path = join(ROOT, `docs/dashboard-${name}.png`);
    await page.screenshot({ path, fullPage: name !== "phone" });
    const { error } = spawnSync("pngquant", ["--force", "--ext=.png", "256", path]);
    if (error) console.warn(`${path} is larger than it need be: install pngquant`);
  }
} finally {
  await browser.close();
  over.abort();
  await load;
}
