/** A user that is another one with each login, as Vault's leases are: each comes with its own password. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  postgres,
  type PostgresConnector,
  type PostgresOptions,
} from "../../../../../adapters/connectors/postgres/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const RUN = { prepare: true };

describe.skipIf(missing)(`rotating credentials ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let leases = 0;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
  });
  afterAll(() => cluster?.stop());

  /** Another role each time. */
  async function lease(): Promise<{ username: string; password: string }> {
    const n = ++leases;
    await cluster.primary.query(`create role lease${n} login password 'secret${n}'`);
    return { username: `lease${n}`, password: `secret${n}` };
  }

  function connector(who: Partial<PostgresOptions>): PostgresConnector {
    const { port } = cluster.primary;
    return postgres({ host: "127.0.0.1", port, database: "postgres", ...who });
  }

  async function users(from: PostgresConnector): Promise<unknown[]> {
    expect(from.problems).toEqual([]);
    const open = await Promise.all([1, 2, 3].map(() => from.connect({ timeoutMs: 10_000 })));
    const names = open.map(async (one) =>
      (await one.run("select current_user as u", [], RUN)).rows[0]?.u
    );
    const told = await Promise.all(names);
    for (const one of open) await one.close();
    return told;
  }

  test("credentials() supplies a password and a username or user for each connection", async () => {
    const told = await users(connector({ credentials: lease }));
    expect(new Set(told).size).toBe(3);
    const named = async () => {
      const { username: user, password } = await lease();
      return { user, password };
    };
    expect(new Set(await users(connector({ credentials: named }))).size).toBe(3);
  });

  test("the results of user() and password() stay paired across concurrent connections", async () => {
    let last: { username: string; password: string } | undefined;
    const told = await users(connector({
      user: async () => {
        last = await lease();
        return last.username;
      },
      password: async () => {
        await Promise.resolve();
        return last?.password ?? "";
      },
    }));
    expect(new Set(told).size).toBe(3);
  });

  test("inspect() returns the same server id for different users", async () => {
    const from = connector({ credentials: lease });
    const open = await Promise.all([1, 2].map(() => from.connect({ timeoutMs: 10_000 })));
    const servers = await Promise.all(open.map(async (one) => (await one.inspect()).server));
    for (const one of open) one.destroy();
    expect(servers[0]).toMatch(/^\d+\.\d+$/);
    expect(new Set(servers).size).toBe(1);
  });

  test("a credentials function that rejects or hangs fails with CREDENTIALS_FAILED", async () => {
    const failing = connector({ credentials: () => Promise.reject(new Error("no vault")) });
    await expect(failing.connect({ timeoutMs: 10_000 })).rejects.toMatchObject({
      phase: "connecting",
      code: "CREDENTIALS_FAILED",
      message: "There are no credentials for a new connection: no vault",
    });
    const silent = connector({ user: () => new Promise(() => {}), password: () => "x" });
    await expect(silent.connect({ timeoutMs: 50 })).rejects.toMatchObject({
      code: "CREDENTIALS_FAILED",
    });
  });

  test("the user option is rejected together with credentials", () => {
    const { problems } = connector({ credentials: lease, user: "app" });
    expect(problems).toEqual([
      {
        path: "user",
        value: "one",
        allowed: "no value with credentials",
      },
    ]);
  });
});
