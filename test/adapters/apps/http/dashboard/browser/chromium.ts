/**
 * The system's Chromium, driven by playwright-core: nothing is downloaded.
 *
 * @module
 */

import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";
import { type Browser, chromium } from "playwright-core";

const NAMES = ["chromium", "chromium-browser", "google-chrome-stable", "google-chrome"];

/** Where it is: `HOLDFAST_CHROMIUM`, or the first one on PATH. */
function findChromium(): string | undefined {
  const asked = process.env["HOLDFAST_CHROMIUM"];
  if (asked !== undefined && asked !== "") return asked;
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  return folders.flatMap((folder) => NAMES.map((name) => join(folder, name))).find(existsSync);
}

/** Why there is no browser to test with; `undefined`: there is one. */
export function whyNoChromium(): string | undefined {
  return findChromium() === undefined
    ? "NO CHROMIUM: install Debian's package `chromium`, or say where one is in HOLDFAST_CHROMIUM"
    : undefined;
}

/** Starts it, without its talks to its maker. */
export async function startChromium(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error(whyNoChromium());
  return await chromium.launch({
    executablePath,
    // It will not start as root with one.
    chromiumSandbox: process.getuid?.() !== 0,
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
    ],
  });
}
