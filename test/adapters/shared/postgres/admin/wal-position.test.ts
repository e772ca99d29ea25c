/** Where a PostgreSQL server stands, asked of real ones. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { PositionQuery } from "../../../../../adapters/shared/postgres/admin/replication-position.ts";
import type { RunQuery } from "../../../../../adapters/shared/postgres/admin/internal-query.ts";
import type { Answer } from "../../../../../src/model/result.ts";
import { Failure } from "../../../../../src/model/failure.ts";
import type { Connection } from "../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster() !== undefined)("place()", () => {
  let cluster: Cluster;
  const open: Connection[] = [];

  const connect = async (url: string): Promise<Connection> => {
    const connection = await postgres(url).connect({ timeoutMs: 5_000 });
    open.push(connection);
    return connection;
  };

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table t (id int)");
    await cluster.waitCaughtUp();
  });
  afterAll(async () => {
    for (const one of open) await one.close();
    await cluster.stop();
  });

  test("returns the WAL position and identity of a primary and a replica to an ordinary user", async () => {
    const [replica] = cluster.replicas;
    const primary = await (await connect(cluster.primary.url())).place?.();
    const other = await (await connect(replica?.url() ?? "")).place?.();
    const system = await cluster.primary.query(
      "select system_identifier::text as it from pg_control_system()",
    );
    expect(primary).toMatchObject({ role: "primary", timeline: 1, system: system[0]?.["it"] });
    expect(other).toMatchObject({ role: "replica", timeline: 1, system: primary?.system });
    expect(other?.server).not.toBe(primary?.server);
    expect(primary?.position).toBeGreaterThan(0n);
    expect(other?.position).toBeGreaterThan(0n);
  });

  test("returns a position that covers all acknowledged writes, even with synchronous_commit = off", async () => {
    const [replica] = cluster.replicas;
    const asked = await connect(cluster.primary.url());
    const reader = await connect(replica?.url() ?? "");
    for (let i = 1; i <= 20; i++) {
      await cluster.primary.query(`set synchronous_commit = off; insert into t values (${i})`);
      const { position = 0n } = await asked.place?.() ?? {};
      const reached = await reader.place?.({ position, withinMs: 60_000 });
      expect(reached?.position).toBeGreaterThanOrEqual(position);
      const seen = await reader.run("select 1 from t where id = $1", [i], { prepare: true });
      expect(seen.rows).toHaveLength(1);
    }
  });

  test("waits up to withinMs for a replica to reach a position", async () => {
    const [replica] = cluster.replicas;
    const connection = await connect(replica?.url() ?? "");
    await replica?.query("select pg_wal_replay_pause()");
    await cluster.primary.query("insert into t values (2)");
    const primary = await (await connect(cluster.primary.url())).place?.();
    const reach = { position: primary?.position ?? 0n, withinMs: 30 };
    const late = await connection.place?.(reach);
    expect(late?.position).toBeLessThan(reach.position);
    const waiting = connection.place?.({ ...reach, withinMs: 60_000 });
    await replica?.query("select pg_wal_replay_resume()");
    expect((await waiting)?.position).toBeGreaterThanOrEqual(reach.position);
  });
});

describe("PositionQuery", () => {
  const refusal = (code: string): Failure =>
    new Failure({
      origin: "server",
      phase: "answering",
      code,
      message: "no",
      connection: "usable",
    });

  test.each(["42501", "42883", "0A000"])("is not sent again after SQLSTATE %s", async (code) => {
    let asked = 0;
    const question = new PositionQuery(() => {
      asked++;
      return Promise.reject(refusal(code));
    });
    expect(await question.run()).toBeUndefined();
    expect(await question.run({ position: 1n, withinMs: 5 })).toBeUndefined();
    expect(asked).toBe(1);
  });

  test("rejects if the query is cancelled", async () => {
    const question = new PositionQuery(() => Promise.reject(refusal("57014")));
    await expect(question.run()).rejects.toMatchObject({ code: "57014" });
  });

  describe("on a server version with WAIT FOR LSN", () => {
    /** One whose replay moves on by one with each look, and that waits, or does not know how to. */
    const server = (refuses?: string) => {
      const texts: string[] = [];
      let position = 0;
      const ask: RunQuery = (text) => {
        texts.push(text.split(" ").slice(0, 3).join(" "));
        if (text.startsWith("wait for lsn")) {
          if (refuses !== undefined) return Promise.reject(refusal(refuses));
          position = 100;
          return Promise.resolve(answer({ status: "success" }));
        }
        if (text.includes("pg_sleep")) position = 100;
        return Promise.resolve(answer({
          arrived: true,
          recovering: true,
          server: "1",
          position: String(position++),
          timeline: "1",
          system: "7",
          version: "190001",
        }));
      };
      return { question: new PositionQuery(ask), texts };
    };
    const answer = (row: Record<string, unknown>): Answer => ({
      rows: [row],
      fields: [],
      rowsAffected: 0,
    });

    test("sends WAIT FOR LSN only if the position has not been reached yet", async () => {
      const { question, texts } = server();
      await question.run();
      expect((await question.run({ position: 1n, withinMs: 20 }))?.position).toBe(1n);
      expect((await question.run({ position: 90n, withinMs: 20 }))?.position).toBe(100n);
      expect(texts.filter((text) => text === "wait for lsn")).toHaveLength(1);
      expect(texts).toHaveLength(5);
    });

    test("stops sending WAIT FOR LSN after a syntax error", async () => {
      const { question, texts } = server("42601");
      await question.run();
      for (const position of [90n, 150n]) await question.run({ position, withinMs: 20 });
      expect(texts.filter((text) => text === "wait for lsn")).toHaveLength(1);
    });
  });
});
