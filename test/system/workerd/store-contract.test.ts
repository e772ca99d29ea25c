import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { storeContract } from "../../adapters/contract/store.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const cases = storeContract({ leases: false }).map(({ name }) => name);

describe("durableObject() in workerd meets the store contract", () => {
  let place: Workerd;
  beforeAll(async () => {
    const entry = new URL("store-contract-worker.ts", import.meta.url);
    place = await startWorkerd({ entry, objects: ["Standard", "Patient"] });
  });
  afterAll(() => place?.dispose());

  test.each(cases)("%s", async (name) => {
    const response = await place.fetch(`/run/${encodeURIComponent(name)}`);
    expect(await response.json()).toBe("passed");
    expect(place.takeLogs()).toEqual([]);
  });
});
