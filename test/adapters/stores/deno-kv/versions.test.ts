/**
 * What other versions of holdfast left in a Deno KV.
 */

import { expect, test } from "vitest";
import { type DenoKvKey, denoKvStore } from "../../../../adapters/stores/deno-kv/mod.ts";
import { reporter, storeErrorOf, terms, up } from "../../contract/store-stage.ts";
import { lazyKv } from "./lazy-kv.ts";
import { WORDING } from "../../../support/wording.ts";

const LEASE = { name: "prober", holder: "a", ttlMs: 60_000 };
const LEASE_KEY = ["holdfast", "lease", "prober"];

/** A database with an entry, and the store on it. */
async function kept(key: DenoKvKey, value: unknown) {
  const kv = lazyKv();
  await kv.atomic().set(key, value).commit();
  return { store: denoKvStore({ kv }), read: async () => (await kv.get(key)).value };
}

test("a lease stored by version 0.1.0 is respected", async () => {
  const held = { holder: "a", token: 7, until: Date.now() + 60_000, ttlMs: 60_000 };
  const { store } = await kept(LEASE_KEY, held);
  expect(await store.lease({ ...LEASE, holder: "b" })).toMatchObject({ held: false });
  expect(await store.lease(LEASE)).toMatchObject({ held: true, token: 7 });
});

test.each([
  ["a lease", LEASE_KEY, { v: 2, holder: "a", token: 7, until: 0 }],
  ["a lease's last token", ["holdfast", "token", "prober"], { v: 2, token: 7n }],
])("%s stored by a newer version causes an error and is not overwritten", async (_, key, value) => {
  const { store, read } = await kept(key, value);
  expect((await storeErrorOf(store.lease(LEASE))).message).toMatch(WORDING.newerStoreFormat);
  expect(await read()).toEqual(value);
});

test("a shared state stored by a newer version causes an error and is not overwritten", async () => {
  const { store, read } = await kept(["holdfast", "belief"], { v: 2 });
  const error = await storeErrorOf(store.sync(reporter(store).report(up("p")), terms()));
  expect(error.message).toMatch(WORDING.newerStoreFormat);
  expect(await read()).toEqual({ v: 2 });
});
