import { Hono } from "hono";
import { expect, test } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { holdfastApp } from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast } from "../../../../mod.ts";

test.each(["/db", "/of/:tenant"])(
  "mounted at %s, the dashboard is served with and without a trailing slash",
  async (mount) => {
    await using db = createHoldfast({
      endpoints: [{ id: "a", connector: scripted() }],
      alerts: false,
    });
    const app = new Hono();
    app.route(mount, holdfastApp(db, {}));
    app.get("/db/mine/", (c) => c.text("mine"));
    const at = mount.replace(":tenant", "ann");
    const page = await app.request(at);
    expect(page.status).toBe(200);
    const slashed = await app.request(`${at}/`);
    expect(slashed.status).toBe(200);
    expect(await slashed.text()).toBe(await page.text());
    expect(slashed.headers.get("content-security-policy"))
      .toBe(page.headers.get("content-security-policy"));
    expect((await app.request(`${at}/nothing/`)).status).toBe(404);
    expect((await app.request(`${at}/`, { method: "POST" })).status).toBe(404);
    expect(await (await app.request("/db/mine/")).text()).toBe("mine");
  },
);
