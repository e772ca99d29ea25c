import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { commandOf, RUNTIMES } from "../../../../bench/runtimes.ts";
import { createHoldfast } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { startEncrypted } from "../../../package/guide/encrypted.ts";
import { startDouble } from "../../../adapters/connectors/postgres/hyperdrive/double.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { ROWS } from "./transfer-scenario.ts";
import { collect, TransferServers } from "./transfer-servers.ts";

const OUTCOME = { copiedIn: ROWS, copiedOut: ROWS, streamWaits: true, copyWaits: true };

describe.skipIf(whyNoCluster() !== undefined)("streams and COPY", () => {
  const servers = new TransferServers(
    "create sequence streamed; create sequence copied",
    () => startEncrypted(0),
  );
  const urlWith = (sslmode: string): string =>
    Object.assign(new URL(servers.cluster.primary.url()), { search: `sslmode=${sslmode}` }).href;
  const places = RUNTIMES.flatMap((runtime) =>
    [[runtime, "disable"], [runtime, "require"]] as const
  );

  test.each(places)(
    "have back pressure on %s with sslmode=%s, and let the process end",
    async (runtime, sslmode) => {
      const [command, args] = commandOf(runtime);
      const all = [
        ...args,
        join(import.meta.dirname, "transfer-program.ts"),
        urlWith(sslmode),
      ];
      const { stdout } = await promisify(execFile)(command, all, { timeout: 50_000 });
      expect(JSON.parse(stdout)).toEqual(OUTCOME);
      await servers.idle();
    },
  );

  test("have back pressure in workerd, and work with request and response bodies", async () => {
    await using place = await startWorkerd({
      entry: new URL("../../../system/workerd/transfer-worker.ts", import.meta.url),
      bindings: { URL: urlWith("disable") },
    });
    const body = Array.from({ length: ROWS }, (_, id) => `${id}\ta note of some length\n`).join("");
    expect(await (await place.fetch("/", { method: "POST", body })).text()).toBe(body);
    expect(await (await place.fetch("/")).text()).toBe(JSON.stringify(OUTCOME));
    await servers.idle();
    expect(place.takeLogs()).toEqual([]);
  });

  test("streamed rows bypass Hyperdrive's cache", async () => {
    await using double = await startDouble(servers.cluster.primary.port);
    const connector = postgres({ hyperdrive: double.binding(), cached: true });
    await using db = createHoldfast({
      endpoints: [{ id: "a", connector }],
      readPreference: "nearest",
    });
    for (const count of [1, 2, 3]) {
      await db.sql`insert into t values (${count})`;
      expect((await db.query("select id from t", [], { prepare: false })).rows).toHaveLength(1);
      expect(await collect(db.stream("select id from t"))).toHaveLength(count);
    }
  });
});
