import { inspect } from "node:util";
import { describe, expect, test } from "vitest";
import { denoKvStore } from "../../../../adapters/stores/deno-kv/mod.ts";
import { StoreError } from "../../../../src/errors.ts";
import { MAX_REPORTER_LENGTH } from "../../../../src/sharing/rules/state.ts";
import { createPlace, report } from "./place.ts";
import { problemsOf } from "../../../support/problems.ts";

const SOME = report("one", 1, { a: "up" });

/** What a sync rejects with where the database does. */
async function refusalOf(cause: unknown): Promise<StoreError> {
  const store = denoKvStore({ kv: () => Promise.reject(cause) });
  const error: unknown = await store.sync(SOME).then(() => undefined, (e: unknown) => e);
  if (error instanceof StoreError) return error;
  throw new Error("no StoreError", { cause: error });
}

describe("denoKvStore() on real Deno", () => {
  test("without --unstable-kv, the error names that flag", async () => {
    const { member } = await createPlace();
    const { error } = await member({ flags: ["--allow-read", "--allow-write"] }).order(
      "sync",
      SOME,
    );
    expect(error).toMatchObject({ name: "StoreError", code: "STORE", overloaded: false });
    expect(error?.message).toContain("--unstable-kv");
  });

  test("without a KV database on Deno Deploy, the error says to assign one or to use Redis", async () => {
    const { member } = await createPlace();
    const env = { DENO_KV_REQUIRES_DISTRIBUTED_DATABASE: "error" };
    const { error } = await member({ byDefault: true, env }).order("sync", SOME);
    expect(error).toMatchObject({ code: "STORE", overloaded: false });
    expect(error?.message).toMatch(/assign one.*redisStore/);
  });

  test("a permission error names --allow-read and --allow-write", async () => {
    const { member } = await createPlace();
    const { error } = await member({ flags: ["--unstable-kv", "--no-prompt"] }).order("sync", SOME);
    expect(error).toMatchObject({ name: "StoreError", overloaded: false });
    expect(error?.message).toContain("`--allow-read` and `--allow-write`");
  });

  test("a closed KV database fails one sync and is reopened for the next", async () => {
    const { member } = await createPlace();
    const one = member();
    await one.ask("sync", SOME);
    await one.ask("close");
    const { error } = await one.order("sync", report("one", 2, { a: "up" }));
    expect(error).toMatchObject({ name: "StoreError", overloaded: false });
    expect(error?.message).toContain("was closed");
    expect(await one.ask("sync", report("one", 3, { a: "up" }))).toMatchObject({ v: 1 });
  });

  test("the state of 40 reporters and 64 down endpoints with non-Latin-1 ids fits one KV value", async () => {
    const { member } = await createPlace();
    const one = member();
    const saw = Object.fromEntries(
      Array.from({ length: 64 }, (_, i) => [`endpoint ${i} `.padEnd(64, "→"), "down" as const]),
    );
    for (let i = 0; i < 40; i++) {
      const told = report(`reporter-${i}`.padEnd(MAX_REPORTER_LENGTH, "x"), 1, saw);
      expect(await one.order("sync", told)).toMatchObject({ value: { v: 1 } });
    }
  });
});

describe("denoKvStore() with a database that fails", () => {
  test("the error for an oversized value names the 64 KiB limit", async () => {
    // Deno's own words (2.9.6).
    const refusal = await refusalOf(new TypeError("Value too large (max 65536 bytes)"));
    expect(refusal.message).toContain("64 KiB a value");
    expect(refusal.overloaded).toBe(false);
  });

  test("a locked file, an exceeded quota and HTTP 429 are overloads with a retryAfterMs", async () => {
    for (const text of ["database is locked", "KV quota exceeded", "HTTP status 429"]) {
      const refusal = await refusalOf(new Error(text));
      expect(refusal).toMatchObject({ overloaded: true, executed: "no" });
      expect(refusal.retryAfterMs).toBeGreaterThan(0);
    }
  });

  test("opening is retried while the file is briefly locked", async () => {
    let opens = 0;
    const store = denoKvStore({
      kv: () => {
        opens++;
        throw new Error(opens < 3 ? "database is locked" : "writes disabled");
      },
    });
    await expect(store.sync(SOME)).rejects.toThrow("is read-only");
    expect(opens).toBe(3);
  });

  test.each([
    "connect failed for https://u:s3cret@kv.deno.com/x",
    "401 invalid access token: s3cret",
    "Authorization: Bearer s3cret refused",
    "openKv path 'postgres: //x' password=s3cret",
    "HTTP status 429 for the token s3cret",
    "s3cret",
  ])("the error does not repeat Deno's message, which may contain secrets: %s", async (text) => {
    const cause = new Error(text);
    for (const thrown of [cause, Object.assign(new Error("x", { cause }), { name: text }), text]) {
      const refusal = await refusalOf(thrown);
      expect(inspect(refusal, { depth: null, showHidden: true })).not.toMatch(/s3cret|x'|kv\.deno/);
      expect(refusal.message).toMatch(/^The deno-kv store failed to read the shared state\. [A-Z]/);
    }
  });

  test.each([
    ["Invalid access token", "`DENO_KV_ACCESS_TOKEN`"],
    ["HTTP status 403", "`DENO_KV_ACCESS_TOKEN`"],
    ["HTTP status 404", "no such database"],
    ["unable to open database file", "does its folder exist"],
    ["error sending request: dns error", "was not reached"],
    ["the moon is in the wrong house", "in a separate program"],
  ])("the error %s is reported with advice", async (text, help) => {
    expect((await refusalOf(new Error(text))).message).toContain(help);
  });

  test("a rejected kv promise fails the next sync and causes no unhandled rejection", async () => {
    const store = denoKvStore({
      kv: Promise.reject(new TypeError("Deno.openKv is not a function")),
    });
    // Where it was not taken care of, it is reported after the microtasks.
    await new Promise((resolve) => setImmediate(resolve));
    await expect(store.sync(SOME)).rejects.toThrow("--unstable-kv");
  });

  test("concurrent calls share one open, and the next call retries a failed open", async () => {
    let opens = 0;
    const store = denoKvStore({
      kv: () => {
        opens++;
        throw new Error("writes disabled");
      },
    });
    const both = await Promise.allSettled([store.sync(SOME), store.sync(SOME)]);
    expect(both.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
    expect(opens).toBe(1);
    await expect(store.sync(SOME)).rejects.toThrow("is read-only");
    expect(opens).toBe(2);
  });

  test("outside Deno, the default kv rejects with an explanation", async () => {
    await expect(denoKvStore().sync(SOME)).rejects.toThrow("There is no Deno here");
  });
});

describe("denoKvStore() options", () => {
  test("all invalid options are reported in one error", () => {
    const wrong = { kv: "state.sqlite", prefix: ["a".repeat(101)] } as never;
    expect(problemsOf(() => denoKvStore(wrong))).toMatchObject([
      { path: "kv", allowed: expect.stringContaining("Deno.Kv") },
      { path: "prefix" },
    ]);
  });

  test("a key is within Deno's 2 KiB at the longest prefix and the longest lease name", async () => {
    const { member } = await createPlace();
    const one = member({ prefix: Array.from({ length: 5 }, () => "→".repeat(100)) });
    const asked = { name: "→".repeat(128), holder: "one", ttlMs: 60_000 };
    expect(await one.order("lease", asked)).toMatchObject({ value: { held: true } });
  });
});
