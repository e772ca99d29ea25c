/** A visitor's cookie while servers fail. */

import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, test } from "vitest";
import { sessionPerRequest } from "../../../mod.ts";
import { failure, type Stage, stage } from "../../support/stage/mod.ts";
import { reportPositions } from "../../support/stage/positions.ts";

const INSERT = "insert into t values (1)";

function placed() {
  const s = stage({ readPreference: "secondary" }, { asyncLocal: () => new AsyncLocalStorage() });
  return { ...s, stream: reportPositions(s) };
}

/** The server that ran the statement, or the error's code; and the response's cookie. */
async function send(s: Stage, text: string, cookie = "") {
  const handler = sessionPerRequest(s.db, async (_request: Request) => {
    const outcome = await s.db.query(text).then(
      ({ servedBy }) => servedBy,
      (error: { code: string }) => error.code,
    );
    return new Response(null, { headers: { outcome } });
  });
  const request = new Request("https://shop.example/", { method: "POST", headers: { cookie } });
  const { headers } = await s.clock.runUntil(handler(request));
  return { outcome: headers.get("outcome"), setCookie: headers.get("set-cookie") ?? "" };
}

describe("a visitor's cookie", () => {
  test("sends the next reads to the primary if the query for the write's position fails", async () => {
    const s = placed();
    s.a.place = () => {
      throw failure();
    };
    const { outcome, setCookie } = await send(s, INSERT);
    expect([outcome, setCookie]).toEqual(["a", expect.stringContaining("=hf1.t; Max-Age=3;")]);
    expect(await send(s, "select 1", setCookie.split(";")[0])).toEqual({
      outcome: "a",
      setCookie: "",
    });
  });

  describe("of a later timeline", () => {
    const cookieFor = (s: ReturnType<typeof placed>) =>
      `__Host-holdfast-bookmark=hf1.${BigInt(s.stream.system).toString(36)}.2.1`;

    test("is ignored if every server reports an older one", async () => {
      const s = placed();
      expect((await send(s, INSERT, cookieFor(s))).outcome).toBe("a");
    });

    test("keeps writes off the old primary while a server that may be the new one is down", async () => {
      const s = placed();
      await s.clock.runUntil(s.db.discover());
      await s.clock.advance(100);
      s.b.die();
      expect((await send(s, INSERT, cookieFor(s))).outcome).toBe("UNAVAILABLE");
      expect(s.a.statements).not.toContain(INSERT);
    });
  });
});
