/** How many rows a command changed, held against the count that each bare driver gives. */

import { Client } from "@neondatabase/serverless";
import postgresjs from "postgres";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import type { Answer } from "../../../../../src/model/result.ts";
import type { Connection } from "../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const SETUP = `
  drop schema if exists counted cascade; create schema counted; set search_path = counted;
  create table t (a int primary key); insert into t values (1), (2), (3);
  create table u (a int); create materialized view view as select * from t;
  create procedure answer(inout x int) language sql as 'select 7';`;

const COMMANDS = [
  "insert into u select * from t",
  "insert into u values (9) returning a",
  "update t set a = a + 10",
  "delete from u where a > 1 returning *",
  "merge into t using (values (11), (99)) v (a) on t.a = v.a when matched then delete when not matched then insert values (v.a)",
  "copy t to '/dev/null'",
  "create table copied as select * from t",
  "create table if not exists copied as select * from t",
  "create table empty as select * from t with no data",
  "select * into chosen from t",
  "create materialized view another as select * from t",
  "refresh materialized view view",
  "begin",
  "declare c cursor for select * from t",
  "move 1 from c",
  "move all in c",
  "move 0 from c",
  "close c",
  "prepare two as insert into u values (5), (6)",
  "execute two",
  "deallocate two",
  "commit",
  "with found as (select 1) insert into u select * from found",
  "do $$ begin end $$",
  "set work_mem = '4MB'",
  "truncate u",
  "alter table u add b int",
  "drop table u",
  "",
];

/** What returns rows has them counted already; `rowsAffected` is about changes. */
const READS = [
  "select * from t",
  "select from t",
  "values (1), (2)",
  "select * from t where false",
  "with written as (insert into u values (1), (2) returning a) select * from written",
  "call answer(1)",
  "explain select 1",
  "show work_mem",
];

describe.skipIf(missing)(`rows affected ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    // For `copy … to` a file.
    cluster = await startCluster({ replicas: 0, grants: ["pg_write_server_files"] });
    double = await startDouble(cluster.primary.port);
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });
  beforeEach(() => cluster.primary.migrate(SETUP));

  const path = { connection: { search_path: "counted" } };

  async function all(connection: Connection, prepare: boolean): Promise<readonly Answer[]> {
    const answers: Answer[] = [];
    for (const text of [...READS, ...COMMANDS]) {
      answers.push(await connection.run(text, [], { prepare }));
    }
    await connection.close();
    return answers;
  }

  test.each([["prepared", true], ["as a script", false]])(
    "match the counts of postgres.js, %s",
    async (_, prepare) => {
      const sql = postgresjs(cluster.primary.url(), { ...path, max: 1, onnotice() {} });
      const counts: number[] = [];
      for (const text of [...READS, ...COMMANDS]) {
        const { count } = await sql.unsafe(text);
        counts.push(READS.includes(text) ? 0 : Number(count));
      }
      await sql.end();
      expect(counts.filter((count) => count > 0).length).toBeGreaterThan(10);
      await cluster.primary.migrate(SETUP);
      const connector = postgres({ url: cluster.primary.url(), ...path });
      const answers = await all(await connector.connect({ timeoutMs: 5_000 }), prepare);
      expect(answers.map(({ rowsAffected }) => rowsAffected)).toEqual(counts);
    },
  );

  test("match the counts of Neon's driver over its WebSocket", async () => {
    const connection = await neon(double.options()).connect({ timeoutMs: 5_000 });
    const client = new Client({
      host: "127.0.0.1",
      user: cluster.user,
      database: "postgres",
      ssl: false,
    });
    client.neonConfig.webSocketConstructor = WebSocket;
    client.neonConfig.wsProxy = () => `127.0.0.1:${double.port}/v2`;
    client.neonConfig.useSecureWebSocket = false;
    client.neonConfig.pipelineConnect = false;
    await client.connect();
    const begin = "set search_path = counted";
    const counts: number[] = [];
    await client.query(begin);
    for (const text of [...READS, ...COMMANDS]) {
      const { rowCount } = await client.query(text);
      counts.push(READS.includes(text) ? 0 : rowCount ?? 0);
    }
    await client.end();
    await cluster.primary.migrate(SETUP);
    // A script goes over a WebSocket, and whatever follows as well.
    await connection.run(begin, [], { prepare: false });
    const answers = await all(connection, false);
    expect(answers.map(({ rowsAffected }) => rowsAffected)).toEqual(counts);
  });
});
