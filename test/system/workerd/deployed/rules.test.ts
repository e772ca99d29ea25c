/** The harness itself: without these rules, the other tests of this folder could not fail. */

import { expect, test } from "vitest";
import { startLosableHost, whyNoHost } from "../../../support/cluster/mod.ts";
import { startWorkerd } from "../workerd.ts";

async function resultOf(body: string): Promise<unknown> {
  const text = `export default { async fetch() {
    const after = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
    const began = performance.now();
    return Response.json(await (async () => { ${body} })());
  } };`;
  await using workerd = await startWorkerd({ entry: { text } });
  return await (await workerd.fetch("/")).json();
}

test("a timer's callback sees exactly its scheduled time, without the delay's fraction", async () => {
  expect(
    await resultOf(`const seen = [];
      for (const ms of [0.25, 20.75, 0]) seen.push(await after(ms).then(() => performance.now() - began));
      return seen;`),
  ).toEqual([0, 20, 20]);
});

test("the clock stands still while code runs", async () => {
  expect(
    await resultOf(`let sum = 0;
      for (let i = 0; i < 5e7; i++) sum += i % 3;
      return [sum > 0, Date.now() - began];`),
  ).toEqual([true, 0]);
});

test.skipIf(whyNoHost()).each([
  ["cloudflare:sockets", `connect("127.0.0.1:" + port).close()`],
  ["node:net", `connect({ host: "127.0.0.1", port }).on("error", () => {})`],
])("six connects of %s to a lost host hold a fetch back", async (module, connect) => {
  using host = await startLosableHost(1);
  await host.lose();
  expect(
    await resultOf(`const { connect } = process.getBuiltinModule("${module}"), port = ${host.port};
      for (let i = 0; i < 6; i++) ${connect};
      await after(100);
      const before = deployed.queued;
      void fetch("http://127.0.0.1:" + port);
      return [before, deployed.queued];`),
  ).toEqual([0, 1]);
});
