/** The project has only a current Bun, so these tests give Node a version of it. */

import { Hono } from "hono";
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { holdfastMiddleware } from "../../../../adapters/apps/http/middleware.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, sessionMiddleware, sessionPerRequest } from "../../../../mod.ts";
import { listen } from "./framework-apps.ts";

const TENANT = { settings: { "app.tenant": "t1" } };
const run = () => "ran";

afterEach(() => void vi.unstubAllGlobals());

function clientOn(version: string, options = {}): Holdfast {
  const db = connect(scripted(), options);
  onTestFinished(() => db.close());
  vi.stubGlobal("Bun", { version, inspect: String });
  return db;
}

async function behind(middleware: ReturnType<typeof holdfastMiddleware>): Promise<string> {
  const app = new Hono().use(middleware).get("/", (c) => c.text(run())).onError((error) =>
    Promise.reject(error)
  );
  return await (await app.request("/")).text();
}

test.each(Object.entries<(db: Holdfast, options: object) => Promise<string>>({
  withSession: (db, options) => db.withSession(run, options),
  sessionPerRequest: (db, options) => sessionPerRequest(db, run, options)(),
  sessionMiddleware: (db, options) => behind(sessionMiddleware(db, options)),
  holdfastMiddleware: (db, options) => behind(holdfastMiddleware(db, options)),
}))(
  "on Bun 1.3.14, %s refuses only a tenant that requireTenant does not guard",
  async (_name, start) => {
    const db = clientOn("1.3.14", { requireTenant: [] });
    for (const options of [TENANT, { role: "member" }, { settings: { search_path: "north" } }]) {
      await expect(start(db, options)).rejects.toMatchObject({ code: "USAGE" });
    }
    for (
      const options of [{}, { withoutTenant: true }, { settings: { application_name: "shop" } }]
    ) {
      expect(await start(db, options)).toBe("ran");
    }
    expect(await start(clientOn("1.3.14", { requireTenant: "app.tenant" }), TENANT)).toBe("ran");
  },
);

test("an explicit session is not refused", async () => {
  expect(await behind(holdfastMiddleware(clientOn("1.3.14"), { ...TENANT, scope: false }))).toBe(
    "ran",
  );
});

test("in node:http the refusal is a 500, and does not end the process", async () => {
  using _log = vi.spyOn(console, "error").mockImplementation(() => {});
  const answer = (_req: unknown, res: { end(): unknown }) => res.end();
  const url = await listen(sessionPerRequest(clientOn("1.3.14"), answer, TENANT));
  expect((await fetch(url)).status).toBe(500);
});

test("only the versions with the fault refuse, and name the one to install", async () => {
  await expect(clientOn("1.3.6").withSession(run, TENANT)).rejects.toThrow("Install Bun 1.4");
  for (const version of ["1.2.23", "1.3.5", "1.4.0", "1.30.6"]) {
    expect(await clientOn(version).withSession(run, TENANT)).toBe("ran");
  }
});
