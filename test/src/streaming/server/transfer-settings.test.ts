/** Streams and COPY under a session's role and settings, with row-level security. */

import { finished, pipeline } from "node:stream/promises";
import copyStreams from "pg-copy-streams";
import { beforeAll, describe, expect, test } from "vitest";
import { copyFrom, type CopyTarget, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { ORDINARY, whyNoCluster } from "../../../support/cluster/mod.ts";
import { collect, TransferServers, WAYS } from "./transfer-servers.ts";

const WHO = "current_user || ' ' || coalesce(current_setting('app.tenant', true), '')";
const READ = `select tenant, ${WHO} from documents`;
const ROWS = 30;
const sessionOf = (id: number) => ({ role: "tenant", settings: { "app.tenant": String(id) } });
const rowsOf = (id: number): unknown[] => new Array(ROWS).fill([id, `tenant ${id}`]);
const textOf = (id: number): string => `${id}\ttenant ${id}\n`.repeat(ROWS);

describe.skipIf(whyNoCluster() !== undefined)("a session's role and settings", () => {
  const servers = new TransferServers(`alter table t alter note set default ${WHO};
    create table documents as select tenant from generate_series(1, ${ROWS}), generate_series(1, 9) tenant;
    alter table documents enable row level security;
    create policy own on documents using (tenant = current_setting('app.tenant')::int)`);
  beforeAll(async () => {
    await servers.cluster.primary.query(`create role tenant; grant tenant to ${ORDINARY};
      grant select on documents to tenant; grant insert on t to tenant`);
  });
  const copiedAsTenant = () => servers.count("from t where note = 'tenant ' || id");

  describe.each(WAYS)("%s", (way) => {
    test("apply only to the session's streams and COPY, wherever the rows are read", async () => {
      await using db = servers.open(way, { pool: { max: 2 }, requireTenant: [] });
      const use = async (on: CopyTarget, id: number): Promise<void> => {
        expect(await new Response(copyTo(on, `copy (${READ}) to stdout`)).text()).toBe(textOf(id));
        expect(await collect(on.stream(READ, [], { rowMode: "array" }))).toEqual(rowsOf(id));
        await copyFrom(on, { table: "t", columns: ["id"] }, [{ id }]);
      };
      await Promise.all([
        use(db.session(sessionOf(1)), 1),
        db.withSession(() => use(db, 2), sessionOf(2)),
        db.session(sessionOf(3)).transaction((tx) => use(tx, 3)),
        db.session(sessionOf(4)).reserve((reserved) => use(reserved, 4)),
        copyFrom(db.session(sessionOf(5)), "copy t (id) from stdin", "5\n"),
      ]);
      expect(await copiedAsTenant()).toBe(5);
      const { rows, bytes } = await db.withSession(() => ({
        rows: db.stream(READ, [], { rowMode: "array" }),
        bytes: copyTo(db, `copy (${READ}) to stdout`),
      }), sessionOf(6));
      expect(await db.withSession(() => collect(rows), sessionOf(7))).toEqual(rowsOf(6));
      expect(await new Response(bytes).text()).toBe(textOf(6));
      for await (const _ of db.session(sessionOf(8)).stream(READ)) break;
      expect(await collect(db.stream(`select ${WHO} as who`))).toEqual([{ who: `${ORDINARY} ` }]);
    });

    test("apply to pg-copy-streams, even when queued behind another session's COPY", async () => {
      await using db = servers.open(way, { requireTenant: [] });
      const pool = new Pool(db);
      const client = await pool.connect();
      const use = async (id: number): Promise<void> => {
        const chunks = await collect(client.query(copyStreams.to(`copy (${READ}) to stdout`)));
        expect(chunks.join("")).toBe(textOf(id));
        await pipeline([`${id}\n`], client.query(copyStreams.from("copy t (id) from stdin")));
      };
      await Promise.all([1, 2].map((id) => db.withSession(() => use(id), sessionOf(id))));
      expect(await copiedAsTenant()).toBe(2);
      const refused = db.withSession(() => use(3), { role: "missing" });
      await expect(refused).rejects.toThrow("does not exist");
      client.release();
      await pool.end();
    });

    test("apply to queries in a source or listener, on a connection opened by another tenant", async () => {
      await using db = servers.open(way, { pool: { max: 3 }, requireTenant: [] });
      const open = () => db.execute("select pg_sleep(0.05)");
      await db.withSession(() => Promise.all([open(), open(), open()]), sessionOf(1));
      const who = async () => (await db.query(`select ${WHO} as who`)).rows[0]?.["who"];
      const seen: Promise<unknown>[] = [];
      function* source(): Generator<string> {
        seen.push(who());
        yield "2\n";
      }
      const pool = new Pool(db);
      await db.withSession(async () => {
        await copyFrom(db, "copy t (id) from stdin", source());
        const client = await pool.connect();
        const out = client.query(copyStreams.to(`copy (${READ}) to stdout`));
        await finished(out.once("data", () => void seen.push(who())));
        client.release();
      }, sessionOf(2));
      expect(await Promise.all(seen)).toEqual(["tenant 2", "tenant 2"]);
      await pool.end();
    });

    test("no stream or COPY runs if the server refuses the role", async () => {
      await using db = servers.open(way);
      const session = db.session({ role: "missing" });
      await expect(session.stream(READ).next()).rejects.toThrow("does not exist");
      await expect(collect(copyTo(session, "copy documents to stdout"))).rejects.toThrow(
        "does not exist",
      );
      await expect(copyFrom(session, "copy t (id) from stdin", "1\n")).rejects.toThrow(
        "does not exist",
      );
      expect(await servers.count()).toBe(0);
    });
  });
});
