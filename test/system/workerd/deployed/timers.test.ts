/** How many timers a request of the README's Worker sets under a deployed Worker's clock. Each costs CPU time. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { bundleText } from "../../../../bench/isolate-host.ts";
import { fileIn } from "../../../package/docs/blocks.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { startWorkerd } from "../workerd.ts";

/** Runs the statements of the query string together. `/waited` is the time for which the last request has run. */
const HANDLER = `let beganAt = Infinity;
async function fetch(request) {
  const { pathname, searchParams } = new URL(request.url), before = deployed.timers;
  if (pathname === "/waited") return Response.json(Date.now() - beganAt);
  beganAt = Date.now();
  const results = await Promise.all(searchParams.getAll("sql").map((text) => db.query(text)));
  return Response.json({ servedBy: results.map((one) => one.servedBy), timers: deployed.timers - before });
}`;
const READ = "select count(*) from visits";
const WRITE = "insert into visits default values";

describe.skipIf(whyNoCluster())("timers of a request", () => {
  let cluster: Cluster;
  let text: string;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.migrate(
      "create table visits (); create view report as select pg_sleep(1)::text",
    );
    await cluster.waitCaughtUp();
    text = await bundleText(
      `${fileIn("README.md", "src/worker.ts").replace(/^async function fetch[^]*?^}/m, HANDLER)}
      export { HoldfastCoordinator as HOLDFAST };`,
    );
  });
  afterAll(() => cluster?.stop());

  async function deploy() {
    const [DATABASE_URL = "", REPLICA_URL = ""] = cluster.nodes.map((node) => node.url());
    const bindings = { DATABASE_URL, REPLICA_URL };
    const workerd = await startWorkerd({ entry: { text }, objects: ["HOLDFAST"], bindings });
    const run = async (...texts: string[]) => {
      const query = new URLSearchParams(texts.map((one) => ["sql", one]));
      const response = await workerd.fetch(`/?${query}`);
      return await response.json() as { servedBy: string[]; timers: number };
    };
    await run(WRITE);
    await until(async () => (await run(READ)).servedBy[0] === "db2", { what: "a replica's read" });
    return Object.assign(workerd, { run });
  }

  test("a replica's read of a second sets few", async () => {
    await using worker = await deploy();
    for (let round = 0; round < 3; round++) {
      expect((await worker.run("select * from report")).timers).toBeLessThan(150);
    }
  });

  test("a read leaves a frozen replica after few", async () => {
    await using worker = await deploy();
    using thaw = new DisposableStack();
    thaw.defer(() => cluster.replicas[0]?.thaw());
    cluster.replicas[0]?.freeze();
    const { servedBy, timers } = await worker.run(READ);
    expect(servedBy).toEqual(["db1"]);
    expect(timers).toBeLessThan(150);
  });

  // The count includes the coordinator's timers, which runs in the same isolate.
  test("twenty writes that wait for a restart of 6 s poll together", async () => {
    await using worker = await deploy();
    await cluster.primary.stop();
    const waiting = worker.run(...Array<string>(20).fill(WRITE));
    await until(async () => Number(await (await worker.fetch("/waited")).json()) > 6_000, {
      what: "the request to have waited",
      everyMs: 500,
    });
    await cluster.primary.start();
    const { servedBy, timers } = await waiting;
    expect(servedBy).toEqual(Array(20).fill("db1"));
    expect(timers).toBeLessThan(1_500);
  });
});
