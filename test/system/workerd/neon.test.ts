import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { refused } from "../../adapters/connectors/neon/sql.ts";
import { startWorkerd, type Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

interface Told {
  readonly value?: unknown;
  readonly error?: { readonly code: string; readonly message: string; readonly executed: string };
}

describe.skipIf(missing)(`neon() in workerd ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let main: Double;
  let copy: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256", password: "pw" });
    await cluster.primary.query("create table note (id serial primary key, text text)");
    await cluster.waitCaughtUp();
    main = await startDouble(cluster.primary.port);
    copy = await startDouble(cluster.replicas[0]?.port ?? 0);
  });
  afterAll(async () => {
    await main?.close();
    await copy?.close();
    await cluster?.stop();
  });

  test("the first read of connect() is one request, and finds the primary", async ({ onTestFinished }) => {
    const place = await startWorkerd({
      entry: new URL("request-counts-worker.ts", import.meta.url),
      bindings: { MAIN: main.options(), COPY: copy.options() },
    });
    onTestFinished(() => place.dispose());
    const read = async (search: string): Promise<unknown> =>
      await (await place.fetch(`/?${search}`)).json();
    expect(await read("at=MAIN")).toEqual({ servedBy: "db1", asked: ["MAIN"] });
    expect(await read("at=MAIN&at=COPY")).toEqual({ servedBy: "db1", asked: ["MAIN"] });
    expect(await read("at=COPY&at=MAIN")).toMatchObject({ servedBy: "db2" });
  });

  describe.each([
    ["with nodejs_compat", true],
    ["without nodejs_compat", false],
  ])("%s", (_, nodeCompat) => {
    let place: Workerd;
    beforeAll(async () => {
      place = await startWorkerd({
        entry: new URL("neon-worker.ts", import.meta.url),
        nodeCompat,
        bindings: { MAIN: main.options(), COPY: copy.options() },
      });
    });
    beforeEach(() => cluster.primary.query("truncate note"));
    afterEach(() => {
      for (const double of [main, copy]) double.fault = { kind: "none" };
      main.upgrade = "none";
      // Nothing of one request is touched by another: workerd would say so.
      const logs = place.takeLogs();
      if (logs.length > 0) throw new Error(`workerd said: ${logs.join("; ")}`);
    });
    afterAll(() => place?.dispose());

    async function ask(deed: string): Promise<Told> {
      return await (await place.fetch(`/?do=${deed}`)).json() as Told;
    }

    async function written(): Promise<number> {
      return (await cluster.primary.query("select 1 from note")).length;
    }

    test("Node's globals exist only with nodejs_compat", async () => {
      const kinds = nodeCompat ? ["object", "function"] : ["undefined", "undefined"];
      expect(await ask("node")).toEqual({ value: kinds });
    });

    test("reads go to the replica, and to the primary when the replica fails", async () => {
      const row = { i: 1, b: [7], t: "1970-01-01T00:00:00.000Z" };
      expect(await ask("read")).toEqual({ value: { servedBy: "copy", row } });
      const message = "Couldn't connect to compute node";
      copy.fault = { kind: "answer", ...refused(500, { message }) };
      expect(await ask("read")).toEqual({ value: { servedBy: "main", row } });
    });

    test("twenty concurrent requests of twelve statements each succeed", async () => {
      const told = await Promise.all(Array.from({ length: 20 }, () => ask("many")));
      expect(told).toEqual(told.map(() => ({ value: 12 })));
    });

    test("a write whose connection drops after it ran is not retried", async () => {
      main.fault = { kind: "drop", when: "after" };
      expect((await ask("write")).error).toMatchObject({ executed: "unknown" });
      expect(await written()).toBe(1);
    });

    test("a transaction commits, or rolls back on an error", async () => {
      expect(await ask("transaction")).toEqual({ value: [{ same: true }] });
      expect((await ask("rollback")).error).toMatchObject({ message: "undo it" });
      expect(await written()).toBe(1);
    });

    test("each request can stream and listen", async () => {
      for (let n = 0; n < 2; n++) expect(await ask("streamAndListen")).toEqual({ value: "5050" });
    });

    test("a WebSocket that is refused leaves nothing written", async () => {
      main.upgrade = "refuse";
      expect((await ask("hasty")).error).toMatchObject({ executed: "no" });
      expect(await written()).toBe(0);
    });
  });
});
