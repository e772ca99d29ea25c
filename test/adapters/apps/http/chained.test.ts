/** An HTTP API that reaches its database through a second HTTP API. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Far, startFar } from "../../connectors/remote/far.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing).each(["hf_writer", "hf_reader"] as const)(
  `an HTTP API that connects to another HTTP API as %s ${missing ?? ""}`,
  (login) => {
    let cluster: Cluster;
    let far: Far;
    let api: HttpApiFixture;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0 });
      await cluster.primary.query("create table notes as select 1 as id");
      await cluster.primary.query(
        `create function note(n int) returns int language plpgsql as $$
          begin insert into notes values (n); return n; end $$`,
      );
      await cluster.primary.query(
        `create function leave_lock(n int) returns int language plpgsql as $$
          begin perform pg_advisory_lock(n), set_config('search_path', 'evil', false); return n; end $$`,
      );
      far = await startFar(cluster);
      api = await startHttpApi(cluster, {}, {
        endpoints: [{ id: "far", role: "primary", connector: remote(far.options(login)) }],
      });
    });
    afterAll(async () => {
      await api?.[Symbol.asyncDispose]();
      await far?.close();
      await cluster?.stop();
    });

    test("a read token can read, cannot write, and leaves no lock or setting behind", async () => {
      const ask = (statement: string) => api.request("POST /query", { statement }, { as: "read" });
      expect((await ask("select id from notes")).body["rows"]).toEqual([{ id: 1 }]);
      for (const statement of ["delete from notes", "select note(id) from notes"]) {
        const { status, text } = await ask(statement);
        expect(`${status} ${text}`).toMatch(/^40[03] /);
      }
      expect((await ask("select leave_lock(id) from notes")).status).toBe(200);
      expect((await ask("select id from notes")).body["rows"]).toEqual([{ id: 1 }]);
      const locks = "select count(*)::int as held from pg_locks where locktype = 'advisory'";
      expect(await cluster.primary.query(locks)).toEqual([{ held: 0 }]);
    });
  },
);
