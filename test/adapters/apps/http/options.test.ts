import { afterAll, describe, expect, test, vi } from "vitest";
import { rows, scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { holdfastApp, LIMIT_TABLE } from "../../../../adapters/apps/http/mod.ts";
import { createHoldfast, OptionError } from "../../../../mod.ts";
import { refusedPaths } from "../../../support/problems.ts";

describe("the options of the HTTP API", () => {
  const db = createHoldfast({
    endpoints: [{
      id: "a",
      role: "primary",
      connector: scripted({ answer: () => rows({ x: 1 }) }),
    }],
    alerts: false,
  });
  afterAll(() => db.close());

  async function send(
    options: Parameters<typeof holdfastApp>[1],
    path: string,
    init: RequestInit = {},
  ): Promise<Response> {
    const authorize = () => ({ name: "me", scopes: ["admin"] }) as const;
    return await holdfastApp(db, { authorize, ...options }).request(path, init);
  }

  function query(statement: string, more: object = {}): RequestInit {
    return { method: "POST", body: JSON.stringify({ statement, ...more }) };
  }

  test("one OptionError lists all invalid options, without showing a token", () => {
    const wrong = {
      tokens: [{ name: "a", hash: "hf_secret", scopes: ["root"] }],
      limits: { maxRows: 0, maxRow: 1 },
      cors: true,
    };
    const make = (): unknown => holdfastApp(db, wrong as never);
    expect(refusedPaths(make)).toEqual([
      "options.cors",
      "options.limits.maxRow",
      "options.limits.maxRows",
      "options.tokens[0].hash",
      "options.tokens[0].scopes",
    ]);
    expect(make).not.toThrow(/secret/);
    expect(() => holdfastApp(db, undefined as never)).toThrow(OptionError);
  });

  test("a token that is passed in place of the options is not shown in the error", () => {
    const make = (): unknown => holdfastApp(db, "hf_secret" as never);
    expect(refusedPaths(make)).toContain("options");
    expect(make).not.toThrow(/secret/);
  });

  test.each(Object.keys(LIMIT_TABLE))("a query runs with %s set to Infinity", async (name) => {
    using timers = vi.spyOn(globalThis, "setTimeout");
    for (const accept of ["application/json", "application/x-ndjson"]) {
      const init = { ...query("select 1"), headers: { accept } };
      const response = await send({ limits: { [name]: Infinity } }, "/query", init);
      expect([response.status, await response.text()]).toEqual([
        200,
        expect.stringContaining('"x":1'),
      ]);
    }
    // A timer with a longer delay fires at once.
    const overflowing = timers.mock.calls.filter(([, delayMs = 0]) => delayMs >= 2 ** 31);
    expect(overflowing).toEqual([]);
  });

  test("authorize: accepts or refuses the caller, and its errors go only to report", async () => {
    expect((await send({}, "/whoami")).status).toBe(200);
    expect((await send({ authorize: () => undefined }, "/whoami")).status).toBe(401);
    const faults: unknown[] = [];
    const response = await send({
      authorize: () => Promise.reject(new Error("secret")),
      report: (error) => faults.push(error),
    }, "/whoami");
    expect(response.status).toBe(500);
    expect(await response.text()).not.toContain("secret");
    expect(faults).toHaveLength(1);
  });

  test("statements: a statement that the list or predicate does not allow gets 403", async () => {
    const listed = { statements: ["select 1"] };
    expect((await send(listed, "/query", query("select 1"))).status).toBe(200);
    expect((await send(listed, "/query", query("select 1 "))).status).toBe(403);
    const byPredicate = { statements: (text: string) => text.startsWith("select") };
    expect((await send(byPredicate, "/query", query("table x"))).status).toBe(403);
  });

  test("health: /health needs a token unless the option is everybody", async () => {
    const authorize = () => undefined;
    expect((await send({ authorize }, "/health")).status).toBe(401);
    expect((await send({ authorize, health: "everybody" }, "/health")).status).toBe(200);
  });

  test("origins: only a listed origin gets CORS headers", async () => {
    const headers = { origin: "https://a.example" };
    const preflight = { method: "OPTIONS", headers };
    expect((await send({}, "/whoami", { headers })).headers.has("access-control-allow-origin"))
      .toBe(false);
    expect((await send({}, "/whoami", preflight)).status).toBe(404);
    const origins = ["https://a.example"];
    expect(
      (await send({ origins }, "/whoami", preflight)).headers.get("access-control-allow-origin"),
    )
      .toBe("https://a.example");
    expect(
      (await send({ origins: ["https://b.example"] }, "/whoami", preflight)).headers
        .has("access-control-allow-origin"),
    ).toBe(false);
  });

  test("limits: too many parameters or result bytes get 413, and too many requests get 429", async () => {
    const limits = { maxParams: 1, maxPerSecond: 2 };
    const one = holdfastApp(db, {
      limits,
      authorize: () => ({ name: "me", scopes: ["admin"] }),
    });
    const status = async (init?: RequestInit): Promise<number> => {
      return (await one.request("/query", init)).status;
    };
    expect(await status(query("select ?, ?", { params: [1, 2] }))).toBe(413);
    expect(await status(query("select 1"))).toBe(200);
    const third = await one.request("/query", query("select 1"));
    expect(third.status).toBe(429);
    expect(third.headers.get("retry-after")).toBe("1");
    expect((await send({ limits: { maxResultBytes: 5 } }, "/query", query("select 1"))).status)
      .toBe(413);
  });

  test("responses have security headers by default", async () => {
    const { headers } = await send({}, "/whoami");
    expect(Object.fromEntries(headers)).toMatchObject({
      "cache-control": "no-store",
      "content-security-policy": expect.stringContaining("default-src 'none'") as string,
      "x-content-type-options": "nosniff",
      "x-frame-options": "DENY",
      "referrer-policy": "no-referrer",
    });
    const page = await send({}, "/");
    expect(page.headers.get("content-security-policy")).toContain("script-src 'sha256-");
  });
});
