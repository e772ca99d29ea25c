/** A client for each request: which logins do without the role query, and what they still find out. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { RECENT_REPORT_MS } from "../../../../adapters/connectors/postgres/connector/recent-report.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import dropIn from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { memoryStore } from "../../../../adapters/stores/memory/mod.ts";
import { createHoldfast } from "../../../../mod.ts";
import type { Inspection } from "../../../../src/ports/connector.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  until,
  whyNoCluster,
  whyNoPooler,
} from "../../../support/cluster/mod.ts";

describe.skipIf(whyNoCluster())(`a recent role report ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster;
  let count = 0;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, settings: { log_statement: "all" } });
  });
  afterAll(() => cluster?.stop());
  // The clock stands still, so that a report stays recent on a busy machine.
  beforeEach(() => {
    count++;
    vi.useFakeTimers({ toFake: ["performance"] });
  });
  afterEach(() => void vi.useRealTimers());

  /** Each test has a login of its own, for which the process has no report. */
  const own = (url = cluster.primary.url()): string =>
    `${url}${url.includes("?") ? "&" : "?"}application_name=test${count}`;

  /** How many role queries the primary has run during `work`. */
  async function roleQueries(work: () => Promise<unknown>): Promise<number> {
    const logged = () => cluster.primary.tail(1_000_000).split("from ts_stat(").length;
    const before = logged();
    await work();
    return logged() - before;
  }

  async function request(...given: Parameters<typeof connect>): Promise<string | undefined> {
    await using db = connect(...given);
    await db.query("select 1");
    return db.stats().endpoints[0]?.role;
  }

  /** The report that a new connector's login brings. `undefined`: the health check has to ask. */
  async function atLogin(url = own()): Promise<Inspection | undefined> {
    const connection = await postgres(url).connect({
      timeoutMs: 10_000,
      asksRole: true,
      takesRecentReport: true,
    });
    await connection.close();
    return connection.loginReport?.report;
  }

  test("spares later clients the role query until it is too old", async () => {
    const three = async () => {
      for (let n = 0; n < 3; n++) expect(await request(own())).toBe("primary");
    };
    expect(await roleQueries(three)).toBe(1);
    vi.advanceTimersByTime(RECENT_REPORT_MS - 1);
    expect(await roleQueries(three)).toBe(0);
    vi.advanceTimersByTime(1);
    expect(await roleQueries(three)).toBe(1);
  });

  test("serves tags that are ended, each of which has a session of its own and closes it", async () => {
    const sessions = new Set();
    const three = async () => {
      for (let n = 0; n < 3; n++) {
        const sql = dropIn(own());
        sessions.add((await sql`select pg_backend_pid() as pid`)[0]?.["pid"]);
        await sql.end();
      }
    };
    expect([await roleQueries(three), sessions.size]).toEqual([1, 3]);
    vi.useRealTimers();
    const open = `select from pg_stat_activity where application_name = 'test${count}'`;
    await until(async () => (await cluster.primary.query(open)).length === 0, {
      what: "their connections are closed",
    });
  });

  test("is given with the server's present time", async () => {
    const first = await atLogin();
    vi.advanceTimersByTime(400);
    const reportedAt = expect.closeTo(Number(first?.reportedAt) + 400, 1);
    expect(await atLogin()).toEqual({ ...first, reportedAt });
  });

  test("is not taken by a client that compares it with those of other endpoints or of a store", async () => {
    await request(own());
    const replica = own(cluster.replicas[0]?.url());
    const unknown = async () => {
      await using db = createHoldfast({
        endpoints: [own(), replica].map((url, at) => ({ id: `db${at}`, connector: postgres(url) })),
      });
      await db.query("select 1", [], { readPreference: "primary" });
    };
    expect(await roleQueries(unknown)).toBeGreaterThan(0);
    expect(await roleQueries(() => request(own(), { store: memoryStore() }))).toBeGreaterThan(0);
  });

  test("is not shared between databases", async () => {
    await cluster.createDatabase("other");
    await atLogin();
    expect((await atLogin(own(cluster.primary.url("other"))))?.database?.name).toBe("other");
  });

  test.skipIf(whyNoPooler())("is not kept behind a pooler", async () => {
    vi.useRealTimers();
    await using pooler = await startPooler(cluster, { mode: "transaction" });
    vi.useFakeTimers({ toFake: ["performance"] });
    const url = own(pooler.url());
    expect(await roleQueries(() => atLogin(url).then(() => atLogin(url)))).toBe(2);
  });

  test("is not kept of a replica", async () => {
    const url = own(cluster.replicas[0]?.url());
    const first = await atLogin(url), second = await atLogin(url);
    expect(second?.role).toBe("replica");
    expect(second?.reportedAt).toBeGreaterThan(Number(first?.reportedAt));
  });

  test("hides neither the beginning of read-only mode nor its end", async () => {
    await cluster.createDatabase("switched");
    const url = own(cluster.primary.url("switched"));
    const setReadOnly = (value: string) =>
      cluster.primary.query(`alter database switched set default_transaction_read_only = ${value}`);
    await atLogin(url);
    await setReadOnly("on");
    expect(await atLogin(url)).toBeUndefined();
    expect((await atLogin(url))?.isReadOnly).toBe(true);
    await setReadOnly("off");
    const writable = await atLogin(url);
    expect([writable?.role, writable?.isReadOnly]).toEqual(["primary", undefined]);
  });

  test("does not outlast a restart", async () => {
    const before = await atLogin();
    await cluster.primary.stop();
    await cluster.primary.start();
    expect(await atLogin()).toBeUndefined();
    expect((await atLogin())?.startedAt).toBeGreaterThan(Number(before?.startedAt));
  });

  // It is the last, because the primary stays a standby.
  test("does not hide that the address now leads to a standby", async () => {
    expect(await request(own())).toBe("primary");
    await cluster.primary.stop();
    await cluster.primary.start({ as: "standby" });
    expect(await request(own())).toBe("replica");
  });
});
