/** What the tests do on the dashboard's page. */

import axe from "axe-core";
import type { Locator, Page } from "playwright-core";

export const PHONE = { viewport: { width: 360, height: 740 } } as const;

export function rowOf(page: Page, id: string): Locator {
  return page.getByRole("listitem").filter({
    has: page.getByRole("heading", { name: id, level: 3 }),
  });
}

/** Chooses an item of an endpoint's menu. */
export async function act(page: Page, id: string, what: RegExp): Promise<void> {
  await page.getByRole("button", { name: `Actions for ${id}` }).click();
  await page.getByRole("button", { name: what }).filter({ visible: true }).click();
}

/** Whether all of the element is inside the window. */
export function isInView(locator: Locator): Promise<boolean> {
  return locator.evaluate((element) => {
    const { top, bottom } = element.getBoundingClientRect();
    return top >= 0 && bottom <= innerHeight;
  });
}

/** What axe finds serious or critical, with the place. */
export async function violationsOf(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate("axe.run()") as axe.AxeResults;
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 200)}`));
}
