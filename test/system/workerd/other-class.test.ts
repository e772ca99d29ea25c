import { expect, test } from "vitest";
import { startWorkerd } from "./workerd.ts";

test("durableObject() bound to the wrong class fails with an explanatory StoreError", async () => {
  const objects = ["Old", "Other", "Alike"];
  const entry = new URL("other-class-worker.ts", import.meta.url);
  await using place = await startWorkerd({ entry, objects });
  for (const name of objects) {
    const told = await (await place.fetch(`/${name}`)).text();
    expect(told).toMatch(/^StoreError: The durable-object store/);
    expect(told).toMatch(/binding.+class.+coordinator\(db, DurableObject\)/);
  }
});
