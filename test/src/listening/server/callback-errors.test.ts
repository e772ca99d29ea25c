/** The errors of callbacks that get notifications and notices, on a real server. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { postgresJs } from "../../../../adapters/connectors/postgres-js/mod.ts";
import { connect, postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import compat from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { Client } from "../../../../adapters/integrations/pg/mod.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { record, terminate } from "./listen-recorder.ts";

const RAISE = "do $$ begin raise notice 'hello'; end $$";
const fail = (text: string) => (): never => {
  throw new Error(text);
};

describe.skipIf(whyNoCluster())("an error of a callback", () => {
  let cluster: Cluster;
  let node: ClusterNode;
  let lines: string[];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256", password: "login" });
    node = cluster.primary;
  });
  beforeEach(() => {
    lines = [];
    vi.spyOn(console, "warn").mockImplementation((line: string) => void lines.push(line));
  });
  afterEach(() => void vi.restoreAllMocks());
  afterAll(() => cluster?.stop());

  async function logged(text: string): Promise<string | undefined> {
    const find = (): string | undefined => lines.find((line) => line.includes(text));
    await until(find, { what: `a line with ${text}`, detail: () => lines.join("\n") });
    return find();
  }

  test("of listen() is logged without onError, and every subscription continues", async () => {
    await using db = connect(node.url(), { observer: () => {} });
    await db.listen("jobs", (text) => fail(`threw ${text}`)(), { onListen: fail("onListen") });
    await db.listen("jobs", async (text) => fail(`rejected ${text}`)());
    const other = await record(db);
    for (const text of ["1", "2"]) await other.hears(node, text);
    await logged("rejected 2");
    expect(lines.toSorted()).toEqual(
      ["onListen", "rejected 1", "rejected 2", "threw 1", "threw 2"].map((text) =>
        `holdfast: a callback of listen("jobs") failed: Error: ${text}`
      ),
    );
  });

  test("that onError receives is not logged, but that of onError is", async () => {
    await using db = connect(node.url());
    const errors: unknown[] = [];
    await db.listen("jobs", fail("handled"), { onError: (error) => errors.push(error) });
    await db.listen("jobs", fail("passed on"), { onError: async () => fail("of onError")() });
    await node.query("notify jobs");
    await logged("of onError");
    expect([errors.length, lines.length]).toEqual([1, 1]);
  });

  test("is not what a lost connection is logged as", async () => {
    await using db = connect(node.url(), { warnings: false });
    await db.listen("jobs", () => {});
    const other = await record(db);
    await terminate(node);
    await other.untilListens(2);
    expect(lines).toEqual([]);
  });

  test("of the postgres.js drop-in is logged without the statement's parameter", async () => {
    const sql = compat(node.url());
    await sql.listen("jobs", (text): unknown => sql`select ${text}::text::int`);
    await node.query("notify jobs, 's3cret'");
    expect(await logged("invalid input syntax").finally(() => sql.end())).not.toContain("s3cret");
  });

  test("in the options of the postgres.js drop-in is logged", async () => {
    const names = ["onnotice", "onparameter", "onclose"];
    const sql = compat(
      node.url(),
      Object.fromEntries(names.map((one) => [one, fail(`in ${one}`)])),
    );
    await sql.unsafe(RAISE);
    await sql.end();
    for (const name of names) expect(await logged(`in ${name}`)).toContain("failed");
  });

  test("of a pg client's notification or notice is logged, and the client continues", async () => {
    const client = new Client(node.url());
    await client.connect();
    client.on("notification", fail("on notification")).on("notice", fail("on notice"));
    try {
      for (const text of ["listen jobs", "notify jobs", RAISE]) await client.query(text);
      for (const name of ["notification", "notice"]) await logged(`on ${name}`);
      expect((await client.query("select 1")).rowCount).toBe(1);
    } finally {
      await client.end();
    }
  });

  test("of a reserved connection is logged", async () => {
    await using db = connect(node.url());
    await using reserved = await db.reserve();
    reserved.on("notification", fail("on notification"));
    reserved.on("notice", fail("on notice"));
    for (const text of ["listen jobs", "notify jobs", RAISE]) await reserved.query(text);
    for (const name of ["notification", "notice"]) expect(await logged(`on ${name}`)).toBeDefined();
  });

  test.each([
    ["holdfast/postgres", () => postgres(node.url(), { onNotice: fail("on notice") })],
    ["holdfast/postgres-js", () => postgresJs(node.url(), { onnotice: fail("on notice") })],
  ])("for the notices of %s is logged, and the statement succeeds", async (_, connector) => {
    await using db = connect(connector());
    await db.query(RAISE);
    expect(await logged("on notice")).toContain("failed");
  });

  test("of listen() in a Worker is logged", async () => {
    await using place = await startWorkerd({
      entry: new URL("../../../system/workerd/listen-worker.ts", import.meta.url),
      objects: ["Room"],
      hyperdrives: { POOLED: node.url() },
      bindings: { URL: node.url() },
    });
    await (await place.fetch("/fail/jobs")).text();
    await node.query("notify jobs");
    await until(() => lines.push(...place.takeLogs()) > 0, { what: "the Worker's log" });
    expect(lines).toEqual([expect.stringContaining('listen("jobs") failed: Error: in a room')]);
  });
});
