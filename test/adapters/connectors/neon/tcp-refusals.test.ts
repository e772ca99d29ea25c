/** Over TCP, Neon's proxy refuses a login with severity ERROR and the code XX000. */

import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../mod.ts";

test.each([
  ["postgres", (url: string) => postgres(url)],
  ["postgres.js", (url: string) => postgresJs(url)],
])("%s fails after one login at a disabled endpoint", async (_, connectorOf) => {
  const refusal = Buffer.from("E\0\0\0\0SERROR\0CXX000\0MThe endpoint has been disabled\0\0");
  refusal.writeInt32BE(refusal.length - 1, 1);
  let logins = 0;
  const proxy = createServer((socket) => {
    logins++;
    socket.on("error", () => {}).once("data", () => socket.end(refusal));
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  await using db = createHoldfast({
    endpoints: [{ id: "db", connector: connectorOf(`postgres://app:pw@127.0.0.1:${port}/shop`) }],
    probe: { intervalMs: 0 },
  });
  await expect(db.query("select 1")).rejects.toMatchObject({ kind: "misconfigured" });
  expect(logins).toBe(1);
});
