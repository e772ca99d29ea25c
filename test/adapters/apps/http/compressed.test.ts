import { expect, test } from "vitest";
import { readJson } from "../../../../adapters/apps/http/limits/body.ts";
import { BodyMemory, BodyReservation } from "../../../../adapters/apps/http/limits/body-memory.ts";
import type { HttpApiLimits } from "../../../../adapters/apps/http/limits/table.ts";

const LIMITS = { maxBodyBytes: 1_000, bodyTimeoutMs: 1_000, maxDepth: 9 } as HttpApiLimits; // readJson uses no others

test("a gzip body is rejected with an error that names the compression", async () => {
  const send = (encoding: string): Promise<unknown> => {
    const headers = { "content-encoding": encoding };
    const request = new Request("http://db.example/query", { method: "POST", headers, body: "{}" });
    return readJson(request, LIMITS, new BodyReservation(new BodyMemory(Infinity)));
  };
  await expect(send("gzip")).rejects.toThrow("The body is compressed");
  expect(await send("identity")).toEqual({});
});
