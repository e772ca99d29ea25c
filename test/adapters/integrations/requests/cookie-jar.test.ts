/** `db.withSession(work, { cookies })`, over a replica that replays nothing. */

import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { type Holdfast, sessionPerRequest } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { pausedReplica } from "./paused-replica.ts";

const NAME = "__Host-holdfast-bookmark";

function jarWith(value?: string) {
  return {
    get: () => value,
    set: vi.fn<(name: string, next: string) => void>((_name, next) => void (value = next)),
  };
}

describe.skipIf(whyNoCluster())("a session with a cookie jar", () => {
  const urls = pausedReplica();
  let db: Holdfast;
  const write = () => db.query("insert into orders values (1)");
  const seesWrites = async () => (await db.query("table orders")).rows.length > 0;
  beforeEach(async () => {
    db = connect(urls(), { readPreference: "secondaryPreferred" });
    await write();
    await vi.waitUntil(async () => !await seesWrites(), 30_000);
  });
  afterEach(() => db.close());

  test("sets the cookie after a write, and not after a read", async () => {
    const cookies = jarWith();
    expect(await db.withSession(seesWrites, { cookies })).toBe(false);
    await db.withSession(write, { cookies });
    expect(await db.withSession(seesWrites, { cookies: Promise.resolve(cookies) })).toBe(true);
    const attributes = { maxAge: 3_600, path: "/", httpOnly: true, secure: true, sameSite: "lax" };
    expect(cookies.set.mock.calls).toEqual([[NAME, expect.any(String), attributes]]);
  });

  test("sets the cookie of sessionPerRequest, also after a throw and an abort", async () => {
    const cookies = jarWith(), thrown = new Error("redirect"), controller = new AbortController();
    await expect(db.withSession(async () => {
      await write();
      controller.abort();
      throw thrown;
    }, { cookies, signal: controller.signal })).rejects.toBe(thrown);
    const handler = sessionPerRequest(db, (_request: Request) => seesWrites(), {
      bookmark: "cookie",
    });
    const headers = { cookie: `${NAME}=${cookies.get()}` };
    expect(await handler(new Request("https://shop.example/", { headers }))).toBe(true);
  });

  test.each(["", "damaged", "hf1.t.signature"])("ignores the cookie %j", async (value) => {
    expect(await db.withSession(seesWrites, { cookies: jarWith(value) })).toBe(false);
  });

  test("warns once of a read-only jar, and returns the result", async () => {
    using warn = vi.spyOn(console, "warn").mockImplementation(() => {});
    const cookies = { get: () => undefined, set: () => Promise.reject(new Error("read-only")) };
    await db.withSession(seesWrites, { cookies });
    expect(warn).not.toHaveBeenCalled();
    await db.withSession(write, { cookies });
    expect(await db.withSession(write, { cookies })).toMatchObject({ rowsAffected: 1 });
    expect(warn).toHaveBeenCalledOnce();
  });

  test("shares its writes with the outer session, also after the cookie has changed", async () => {
    const cookies = jarWith();
    await db.withSession(async (outer) => {
      for (let i = 0; i < 3; i++) {
        await db.withSession(write, { cookies });
        expect(await outer.bookmark()).toBe(cookies.get());
      }
    });
  });

  test("does not replace a concurrent session's cookie by an earlier one", async () => {
    const cookies = jarWith();
    let onBookmark: (bookmark: unknown) => void;
    const earlier = new Promise((resolve) => onBookmark = resolve);
    const second = earlier.then(() => db.withSession(write, { cookies }));
    await db.withSession(async (session) => {
      await write();
      onBookmark(session.bookmark());
      await second;
    }, { cookies });
    expect(cookies.get()).not.toBe(await earlier);
  });

  test("refuses what is no jar, and a bookmark beside one", async () => {
    for (
      const options of [{ cookies: "id=s3cret" }, { cookies: null }, {
        cookies: jarWith(),
        bookmark: "s3cret",
      }]
    ) {
      await expect(db.withSession(write, options as never))
        .rejects.toMatchObject({ code: "OPTION", message: expect.not.stringContaining("s3cret") });
    }
    expect(await db.withSession(seesWrites, { cookies: undefined })).toBe(false);
  });
});
