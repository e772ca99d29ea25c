import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Session } from "../../../src/session.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { requestStage } from "../../support/stage/request.ts";
import { caught, server } from "../../support/stage/mod.ts";
import { WORDING } from "../../support/wording.ts";

const INSERT = "insert into t values (1)";

async function noop(): Promise<void> {}

describe("misuse of request-scoped I/O", () => {
  let place: RequestPlatform;
  beforeEach(() => {
    place = new RequestPlatform();
  });
  afterEach(() => place[Symbol.dispose]());

  test("creating a session outside a request throws", () => {
    const { db } = requestStage(place);
    expect(() => db.session({ waitUntil: () => {} })).toThrow(WORDING.noRequest);
  });

  test.each([["while that request runs", false], ["after that request ended", true]])(
    "using another request's session rejects with USAGE, %s",
    async (_, isOver) => {
      const { db, a } = requestStage(place);
      let session: Session | undefined;
      const owner = place.request(async (ctx) => {
        session = db.session({ ctx });
        await session.query(INSERT);
        if (!isOver) await new Promise(() => {});
      });
      await place.clock.advance(100);
      if (isOver) await owner.answer;
      const thief = place.request(async () => {
        const calls = [session?.query(INSERT), session?.transaction(noop), session?.close()];
        return await Promise.all(calls.map((call) => caught(Promise.resolve(call))));
      });
      for (const error of await place.clock.runUntil(thief.answer)) {
        expect(error.code).toBe("USAGE");
        expect(error.message).toMatch(/belongs to another request, or to one that is over/);
      }
      expect(a.statements).toEqual([INSERT]);
    },
  );

  test("a cross-request I/O error from the runtime is explained and leaves the circuit closed", async () => {
    const { here: _, ...blind } = place.runtime;
    const a = server(place.clock, "primary");
    const connector = place.bound(a);
    const db = createHoldfastOn(blind, { endpoints: [{ id: "a", role: "primary", connector }] });
    let session: Session | undefined;
    const owner = place.request(async (ctx) => {
      session = db.session({ ctx });
      await session.query(INSERT);
      await new Promise(() => {});
    });
    await place.clock.advance(100);
    const thief = place.request(() => caught(session?.query(INSERT) ?? Promise.reject()));
    const error = await place.clock.runUntil(thief.answer);
    expect(error.code).toBe("USAGE");
    expect(error.message).toMatch(/belongs to another request/);
    expect(db.stats().endpoints[0]?.circuit).toBe("closed");
    expect(place.crossings.splice(0).length).toBeGreaterThan(0);
    owner.cut();
  });
});
