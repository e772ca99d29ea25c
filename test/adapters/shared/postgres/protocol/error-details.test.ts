/** What the server and the network said reaches the caller, whatever class the error is of. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastError } from "../../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../support/cluster/mod.ts";
import { freePort } from "../../../../support/cluster/place.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

async function errorOf(call: Promise<unknown>): Promise<HoldfastError> {
  return await call.then(
    () => {
      throw new Error("It was answered");
    },
    (error: unknown) => error as HoldfastError, // nothing else is thrown here
  );
}

describe.skipIf(missing)(`Server details in an error ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query("create table t (n int)");
  });
  afterAll(() => cluster?.stop());

  const to = (url: string): Holdfast =>
    createHoldfast({ endpoints: [{ id: "a", role: "primary", connector: postgres(url) }] });

  test("an idle-in-transaction timeout has SQLSTATE 25P03 and the server's message", async () => {
    await using db = to(`${cluster.primary.url()}?idle_in_transaction_session_timeout=100`);
    const error = await errorOf(db.transaction(async (tx) => {
      await tx.query("select 1");
      const idle = "select 1 from pg_stat_activity where state like 'idle in transaction%'";
      await until(async () => (await cluster.primary.query(idle)).length === 0, {
        what: "its end",
      });
      await tx.query("select 2");
    }));
    expect(error).toMatchObject({ sqlState: "25P03", severity: "FATAL", executed: "no" });
    expect(error.message).toContain("idle-in-transaction timeout");
  });

  test("a missing database has SQLSTATE 3D000 and the kind misconfigured", async () => {
    await using db = to(cluster.primary.url("nowhere"));
    const error = await errorOf(db.query("select 1"));
    expect(error).toMatchObject({ sqlState: "3D000", severity: "FATAL", kind: "misconfigured" });
  });

  test("a write whose backend is terminated is AMBIGUOUS_WRITE with SQLSTATE 57P01", async () => {
    await using db = to(cluster.primary.url());
    const error = await errorOf(
      db.execute("insert into t select pg_terminate_backend(pg_backend_pid())::int"),
    );
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", sqlState: "57P01", severity: "FATAL" });
  });

  test("an error in a function has the fields where and routine", async () => {
    await cluster.primary.query(
      "create function f(n int) returns int language plpgsql as $$ begin return n / 0; end $$",
    );
    await using db = to(cluster.primary.url());
    const error = await errorOf(db.query("select f(?)", [12_345]));
    expect(error).toMatchObject({ sqlState: "22012", severity: "ERROR", routine: "int4div" });
    expect(error.where).toMatch(/^(?:PL\/pgSQL|SQL) .*f\(integer\)/s);
  });

  test("CIRCUIT_OPEN names the network failure that opened the circuit", async () => {
    await using db = to(`postgres://nobody@127.0.0.1:${await freePort()}/x`);
    const told = async (): Promise<HoldfastError | undefined> => {
      const error = await errorOf(db.execute("insert into t values (1)", [], { timeoutMs: 2_000 }));
      expect(error.networkCode).toBe("ECONNREFUSED");
      return error.code === "CIRCUIT_OPEN" ? error : undefined;
    };
    const error = await until(told, { what: "an open circuit" });
    expect(error.message).toMatch(
      /a \(primary at [\d.]+:\d+, circuit open: The server refused the connection\)/,
    );
  });
});
