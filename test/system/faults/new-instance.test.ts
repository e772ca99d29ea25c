/** A new instance without options waits for a server on another machine, through every entry and on every runtime. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect as connectPlanetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import {
  type Cluster,
  ORDINARY,
  REMOTE_HOST,
  startCluster,
  startProxy,
  whyNoCluster,
} from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { createHoldfast } from "../../../mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Its label is too long for DNS, so the lookup fails without asking a name server, which may be slow. */
const MISSPELT = `${"x".repeat(64)}.invalid`;

const path = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const PROGRAM = path("new-instance-program.ts");
const [DENO, BUN] = [
  path("../../../node_modules/.bin/deno"),
  path("../../../node_modules/.bin/bun"),
];
const RUNTIMES = {
  Node: [process.execPath],
  Deno: [DENO, "run", "--no-check", "--allow-all"],
  Bun: [BUN],
};
const WITHOUT_NETWORK = {
  Node: [process.execPath, "--permission", "--allow-fs-read=*"],
  Deno: [DENO, "run", "--no-check", "--allow-all", "--deny-net"],
};

interface Event {
  readonly entries?: string[];
  readonly entry?: string;
  readonly error?: string;
  readonly warning?: string;
}

/** Runs the program to its end. `whenAllWait` is called once each entry has warned that it waits. */
async function run(
  [command = "", ...flags]: readonly string[],
  address: readonly (string | number)[],
  whenAllWait: () => Promise<unknown>,
): Promise<{ entries: string[]; errors: Record<string, string>; waiting: number }> {
  const args = [...flags, PROGRAM, ORDINARY, ...address.map(String)];
  const child = spawn(command, args, { stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "exit");
  const errors: Record<string, string> = {};
  let entries: string[] = [], waiting = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    const event: Event = JSON.parse(line);
    entries = event.entries ?? entries;
    if (event.error !== undefined) errors[event.entry ?? ""] = event.error;
    if (event.warning?.includes("check the host") && ++waiting === entries.length) {
      await whenAllWait();
    }
  }
  expect(await exited).toEqual([0, null]);
  expect(entries).not.toEqual([]);
  return { entries, errors, waiting };
}

/** Each entry's error, where none may wait. */
async function errorsAt(runtime: readonly string[], host: string): Promise<string[]> {
  const port = await freePort();
  const { entries, errors, waiting } = await run(
    runtime,
    [host, port, port],
    () => Promise.resolve(),
  );
  expect(Object.keys(errors).toSorted()).toEqual(entries.toSorted());
  expect(Object.entries(errors).filter(([, error]) => error.includes("The call waited")))
    .toEqual([]);
  expect(waiting).toBe(0);
  return Object.values(errors);
}

describe.skipIf(missing)("a new instance", { timeout: 90_000 }, () => {
  let cluster: Cluster, double: Double;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table writes (entry text)");
    double = await startDouble(cluster.primary.port);
  }, 60_000);

  afterAll(async () => {
    await double.close();
    await cluster.stop();
  });

  describe.each(Object.entries(RUNTIMES))("on %s", (_, runtime) => {
    test("logs a refused connect, waits, and writes once", async () => {
      await cluster.primary.query("truncate writes");
      await using direct = await startProxy(cluster.primary.port);
      await using overHttp = await startProxy(double.port);
      const both = (kind: "refuse" | "pass") =>
        Promise.all([direct, overHttp].map((proxy) => proxy.behave({ kind })));
      await both("refuse");
      const address = [REMOTE_HOST, direct.port, overHttp.port];
      const { entries, errors } = await run(runtime, address, () => both("pass"));
      expect(errors).toEqual({});
      const rows = await cluster.primary.query("select entry from writes");
      expect(rows.map(({ entry }) => String(entry)).toSorted()).toEqual(entries.toSorted());
    });

    test.each([["an unknown host", MISSPELT], ["loopback", "127.0.0.1"]])(
      "does not wait for %s",
      async (_, host) => {
        expect(await errorsAt(runtime, host)).not.toEqual([]);
      },
    );
  });

  test.each(Object.entries(WITHOUT_NETWORK))(
    "on %s without the permission for the network names the flag",
    async (_, runtime) => {
      const errors = await errorsAt(runtime, REMOTE_HOST);
      expect(errors.filter((error) => !error.includes("--allow-net"))).toEqual([]);
    },
  );
});

test.each([
  ["PlanetScale", (fetch: never) => connectPlanetscale({ url: "mysql://a:b@db.example/c", fetch })],
  [
    "remote",
    (fetch: never) =>
      createHoldfast({
        endpoints: [{
          id: "api",
          connector: remote({ url: "https://db.example", token: "secret", fetch }),
        }],
      }),
  ],
])("a new client of %s waits after a refused connect", async (_, connect) => {
  const nowhere = `http://127.0.0.1:${await freePort()}`;
  await using db = connect(((_url: string, init: RequestInit) => fetch(nowhere, init)) as never);
  await expect(db.query("insert into t values (1)", [], { timeoutMs: 3_000 })).rejects
    .toMatchObject({ executed: "no", message: expect.stringContaining("The call waited") });
});
