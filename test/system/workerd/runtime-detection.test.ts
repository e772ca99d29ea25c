import { expect, test } from "vitest";
import { startWorkerd } from "./workerd.ts";

test("createHoldfast() detects a Worker, so one client and its sessions serve every request", async () => {
  await using place = await startWorkerd({ entry: new URL("here-worker.ts", import.meta.url) });
  const ask = async (path: string): Promise<unknown> => (await place.fetch(path)).json();
  for (let i = 0; i < 4; i++) {
    expect(await ask("/cluster")).toEqual({ servedBy: "a" });
    expect(await ask("/session")).toEqual({ servedBy: "a" });
  }
  expect(place.takeLogs()).toEqual([]);
});
