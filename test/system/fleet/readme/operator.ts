/** Uses the command and the dashboard. Each of their requests reaches a fresh isolate. */

import { run } from "../../../adapters/apps/command/process.ts";
import { ADMIN_TOKEN, type Deployment } from "./deployment.ts";

export class Operator {
  readonly #api: string;
  readonly #screenshot: string | undefined;

  /** @param screenshot where to save a picture of the dashboard */
  constructor({ url }: Deployment, screenshot: string | undefined) {
    this.#api = `${url}/db`;
    this.#screenshot = screenshot;
  }

  /** Throws if the command fails. */
  async failOver(): Promise<void> {
    const { code, stderr } = await this.#run("failover", "db2", "--yes");
    if (code !== 0) throw new Error(`holdfast failover exits with ${code}: ${stderr}`);
  }

  /** Throws unless `status` has db2 as the healthy primary, and db1 as out of use. */
  async checkStatus(): Promise<void> {
    const { stdout, stderr } = await this.#run("status");
    if (this.#screenshot !== undefined) await this.#saveDashboard(this.#screenshot);
    const lines = [/^primary db2,/, /^db2 +primary +healthy /m, /^db1 +\w+ +(outdated|down) /m];
    if (lines.every((line) => line.test(stdout))) return;
    throw new Error(`holdfast status is wrong:\n${stdout}${stderr}`);
  }

  #run(...args: string[]): ReturnType<typeof run> {
    return run(args, { HOLDFAST_URL: this.#api, HOLDFAST_TOKEN: ADMIN_TOKEN });
  }

  async #saveDashboard(path: string): Promise<void> {
    const { startChromium } = await import(
      "../../../adapters/apps/http/dashboard/browser/chromium.ts"
    );
    await using browser = await startChromium();
    const page = await browser.newPage();
    await page.goto(`${this.#api}#token=${ADMIN_TOKEN}`);
    await page.getByRole("heading", { name: "Endpoints", exact: true }).waitFor();
    await page.screenshot({ path, fullPage: true });
  }
}
