/** A read with a bookmark over HTTP, whose request begins with the question for the server's position. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import {
  type ClientOptions,
  connect,
  type NeonOptions,
} from "../../../../adapters/connectors/neon/mod.ts";
import { memoryStore } from "../../../../adapters/stores/memory/mod.ts";
import { BookmarkError, type Holdfast, type Result, type Session } from "../../../../mod.ts";
import type { Bookmark } from "../../../../src/model/replication-position.ts";
import { readBookmark, writeBookmark } from "../../../../src/options/bookmark.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

type Name = "main" | "copy";

const LEVEL = "current_setting('transaction_isolation') as level";
const READ = `select max(id) as id, ${LEVEL} from note /* own */`;

describe.skipIf(whyNoCluster())("a new client's read with a bookmark", () => {
  let cluster: Cluster;
  let replica: ClusterNode;
  let doubles: Record<Name, Double>;
  let id = 0;
  /** The requests with the question, or with a statement that is marked as the test's own. */
  let sent: string[];

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    [replica] = cluster.replicas as [ClusterNode];
    await cluster.primary.query(`create table note (id int); grant all on note to public;
      create role app login; create role one_snapshot login; create role limited login;
      create role sleepless login; create role tenant; grant tenant to app;
      alter role one_snapshot set default_transaction_isolation = 'repeatable read';
      revoke execute on function pg_control_system from public;
      grant execute on function pg_control_system to app, one_snapshot, sleepless;
      revoke execute on function pg_sleep from public;
      grant execute on function pg_sleep to app, one_snapshot, limited;
      create function must_find(wanted int, code text) returns int language plpgsql as $$ begin
        if wanted not in (select id from note) then raise 'no note' using errcode = code; end if;
        return wanted;
      end $$`);
    doubles = {
      main: await startDouble(cluster.primary.port),
      copy: await startDouble(replica.port),
    };
  });
  beforeEach(() => void (sent = []));
  afterEach(() => replica.query("select pg_wal_replay_resume()"));
  afterAll(async () => {
    for (const double of Object.values(doubles)) await double.close();
    await cluster.stop();
  });

  function at(name: Name, user = "app", more: Partial<NeonOptions> = {}): NeonOptions {
    return {
      ...doubles[name].options(user),
      fetch(url, init) {
        const parts = Object.entries({ question: "as arrived", read: "/* own */" })
          .filter(([, mark]) => (init.body as string).includes(mark)).map(([part]) => part);
        if (parts.length > 0) sent.push(`${name}: ${parts.join(", ")}`);
        return fetch(url, init as RequestInit);
      },
      ...more,
    };
  }

  const open = (targets = [at("main"), at("copy")], options: ClientOptions = {}): Holdfast =>
    connect(targets, { readPreference: "secondaryPreferred", ...options });

  /** The bookmark of a new note and of `more`. */
  async function written(state: "replayed" | "paused", more = "select"): Promise<string> {
    if (state === "paused") {
      await cluster.waitCaughtUp();
      await replica.query("select pg_wal_replay_pause()");
      await until(async () => {
        const [row] = await replica.query("select pg_get_wal_replay_pause_state() as state");
        return row?.["state"] === "paused";
      }, { what: "the pause" });
    }
    await cluster.primary.query(`insert into note values (${++id}); ${more}`);
    await using db = connect(doubles.main.options("app"));
    const session = db.session();
    await session.query("delete from note where false");
    const bookmark = await session.bookmark() as string;
    // Flushes the WAL up to the bookmark.
    await cluster.primary.query("insert into note values (0)");
    if (state === "replayed") await cluster.waitCaughtUp();
    return bookmark;
  }

  function changed(bookmark: string, change: Partial<Bookmark>): string {
    return writeBookmark({ ...readBookmark(bookmark).says as Bookmark, ...change });
  }

  const batch = (options = {}) => async (session: Session) =>
    (await session.batch([READ, READ], { readOnly: true, ...options }))[1] as Result;
  const WAYS: [string, user: string, level: string, (session: Session) => Promise<Result>][] = [
    ["a statement", "app", "read committed", (session) => session.query(READ)],
    ["a statement", "one_snapshot", "read committed", (session) => session.query(READ)],
    ["a batch", "app", "read committed", batch()],
    ["a batch", "one_snapshot", "repeatable read", batch()],
    ["a repeatable read", "app", "repeatable read", batch({ isolation: "repeatable read" })],
  ];

  test.each(WAYS)(
    "%s of %s sees what the replica replays during the request",
    async (_, user, level, read) => {
      const bookmark = await written("paused");
      await using db = open([at("main", user), at("copy", user)], {
        session: { catchUpMs: 10_000 },
      });
      const result = read(db.session({ bookmark }));
      await until(
        async () =>
          (await replica.query("select from pg_stat_activity where wait_event = 'PgSleep'"))
            .length > 0,
        { what: "the wait for the position" },
      );
      await replica.query("select pg_wal_replay_resume()");
      expect(await result).toMatchObject({ rows: [{ id, level }], servedBy: "db2" });
      expect(sent).toEqual(["copy: question, read"]);
    },
  );

  test.each(WAYS)("%s of %s leaves a replica that is behind", async (_, user, __, read) => {
    const bookmark = await written("paused");
    await using db = open([at("main", user), at("copy", user)]);
    expect(await read(db.session({ bookmark }))).toMatchObject({ rows: [{ id }], servedBy: "db1" });
    expect(sent).toEqual(["copy: question, read", "main: question, read"]);
  });

  test.each([
    ["rows", () => `select max(id) as id from note`],
    ["a missing table", () => `select id from made_${id}`],
    ["an application's own error code", () => `select id from found_${id - 1}_u0001`],
    ["a refused authorization", () => `select id from found_${id - 1}_28000`],
    ["a timeout", () => `select id from found_${id - 1}_57014`],
  ])("drops %s of a replica that is behind, and counts no failure", async (_, text) => {
    for (const code of ["U0001", "28000", "57014"]) {
      const view = `found_${id}_${code}`;
      await cluster.primary.query(`create view ${view} as
        select must_find(${id + 1}, '${code}') as id; grant select on ${view} to public`);
    }
    const table = `made_${id + 1}`;
    const bookmark = await written(
      "paused",
      `create table ${table} as select ${id + 1} as id; grant select on ${table} to public`,
    );
    const logged: unknown[] = [], parsed: string[] = [], events: string[] = [];
    const types = {
      getTypeParser: () => (value: string) => Number(parsed[parsed.push(value) - 1]),
    };
    await using db = open([at("main", "app", { types }), at("copy", "app", { types })], {
      logQueries: (query) => logged.push(query),
      execution: { retry: { type: "fixed", intervalMs: 1, maxAttempts: 1 } },
    });
    db.on("*", ({ type }) => events.push(type));
    expect(await db.session({ bookmark }).query(text()))
      .toMatchObject({ rows: [{ id }], servedBy: "db1", attempts: 1 });
    expect([logged.length, parsed]).toEqual([1, [String(id)]]);
    expect(events.filter((type) => /retr|fail|hedge|circuit|error/i.test(type))).toEqual([]);
    const { total, bookmarks } = db.stats();
    expect(total).toMatchObject({ failed: 0 });
    expect(bookmarks).toMatchObject({ behind: 1, byPrimary: 1, byReplica: 0 });
  });

  test.each([["U0001", 1], ["57014", 0]])(
    "gets its own error %s, after %i runs on the primary",
    async (sqlState, runs) => {
      const bookmark = await written("replayed");
      await using db = open();
      await expect(
        db.session({ bookmark }).query("select must_find(-1, $1) from note /* own */", [sqlState]),
      ).rejects.toMatchObject({ sqlState, attempts: 1 });
      expect(sent.filter((one) => /main.*read/.test(one))).toHaveLength(runs);
    },
  );

  test("is not sent again to a replica that stays behind", async () => {
    const bookmark = await written("paused");
    await using db = open();
    const found = new Set<unknown>();
    await until(async () => {
      found.add((await db.session({ bookmark }).query(READ)).rows[0]?.["id"]);
      return sent.filter((one) => one.startsWith("copy")).length >= 3;
    }, { what: "three questions" });
    expect([...found]).toEqual([id]);
    expect(sent.filter((one) => /copy.*read/.test(one))).toHaveLength(1);
  });

  test("is not sent to a replica that the store knows to lag", async () => {
    const bookmark = await written("paused");
    const readPreference = { mode: "secondaryPreferred", maxLagMs: 100 } as const;
    // A lag of a second is no reason to write to the store: it only goes along with another report.
    const store = await until(async () => {
      const own = memoryStore();
      await using measuring = open(undefined, { store: own, readPreference });
      await measuring.query(READ);
      await measuring.tick();
      const stored = await own.sync({ v: 1, reporter: "t", seq: 1, sinceMs: 0, endpoints: [] });
      return stored.endpoints.some(({ lag }) => (lag?.lagMs ?? 0) > 1_000) && own;
    }, { what: "the lag in the store" });
    sent = [];
    await using db = open(undefined, { store });
    expect((await db.session({ bookmark }).query(READ)).rows).toMatchObject([{ id }]);
    expect(sent).toEqual(["copy: question", "main: question, read"]);
  });

  test("asks first if it calls an unknown function", async () => {
    const bookmark = await written("paused");
    await using db = open();
    await db.session({ bookmark }).query("select must_find($1, 'U0001') from note /* own */", [id]);
    expect(sent.slice(0, 2)).toEqual(["copy: question", "main: question"]);
  });

  test("is not sent again with a question that the role may not ask", async () => {
    const bookmark = await written("replayed");
    await using db = open([at("main", "sleepless"), at("copy", "sleepless")]);
    for (let i = 0; i < 3; i++) {
      expect((await db.session({ bookmark }).query(READ)).rows).toMatchObject([{ id }]);
    }
    expect(sent.filter((one) => one === "copy: question, read")).toHaveLength(1);
    expect(db.stats().bookmarks.behind).toBe(0);
  });

  test("drops the rows of a hedged copy too", async () => {
    const bookmark = await written("paused");
    let wake = (): void => {};
    const awake = new Promise<void>((resolve) => wake = resolve);
    let silent: number | undefined;
    const replicas = [0, 1].map((index): NeonOptions => ({
      ...doubles.copy.options("app"),
      url: `postgres://app:pw@ep-copy-${index}.local/postgres`,
      scalesToZero: false,
      async fetch(url, init) {
        if ((init.body as string).includes("/* own */")) silent ??= index;
        if (silent === index) await awake;
        return await fetch(url, init as RequestInit);
      },
    }));
    await using db = open([at("main"), ...replicas]);
    const hedges: unknown[] = [];
    db.on("hedge", (event) => hedges.push(event));
    const result = db.session({ bookmark }).query(READ);
    await until(() => db.stats().bookmarks.behind > 0, { what: "the copy's answer" });
    wake();
    expect(await result).toMatchObject({ rows: [{ id }], servedBy: "db1" });
    expect(hedges).not.toEqual([]);
  });

  test("counts for no replica if it asks for the primary", async () => {
    await using db = connect([at("main"), at("copy")]);
    const session = db.session({ bookmark: await written("paused") });
    expect((await session.query(READ)).rows).toMatchObject([{ id }]);
    expect(sent).toEqual(["main: question, read"]);
    expect(db.stats().bookmarks).toMatchObject({ byPrimary: 0, behind: 0, pinned: 0 });
    expect(await session.checkWrites()).toBe("kept");
  });

  test("gets no rows of a lone replica that is behind", async () => {
    await using db = connect(at("copy"));
    await expect(db.session({ bookmark: await written("paused") }).query(READ)).rejects
      .toMatchObject({ code: "UNAVAILABLE" });
  });

  test.each<[string, (session: Session) => Promise<unknown>]>([
    ["a write", (session) => session.query("insert into note values (-1) /* own */")],
    ["a batch", (session) => session.batch([READ])],
    ["a transaction", (session) => session.transaction(() => Promise.resolve(sent.push("read")))],
    ["a script", (session) => session.query(`select 1; ${READ}`)],
    ["an unknown function", (session) => session.query(`${READ} where must_find(0, '') = 0`)],
  ])("%s is not sent to a primary that is older than the bookmark", async (_, call) => {
    const bookmark = changed(await written("replayed"), { timeline: 2 });
    await using db = connect(at("main"));
    await expect(call(db.session({ bookmark }))).rejects.toThrow(/newer primary/);
    expect(sent.filter((one) => one.includes("read"))).toEqual([]);
  });

  test("costs other sessions nothing if its position is forged", async () => {
    const bookmark = await written("replayed");
    await using db = open();
    const forged = db.session({ bookmark: changed(bookmark, { position: 2n ** 60n }) });
    expect(await forged.query(READ)).toMatchObject({ servedBy: "db1" });
    sent = [];
    await db.session({ bookmark: await written("replayed") }).query(READ);
    expect(sent).toEqual(["copy: question, read"]);
  });

  describe.each<[Name[]]>([[["main", "copy"]], [["copy", "main"]], [["main"]]])(
    "at %j",
    (names) => {
      const list = (user?: string, options?: ClientOptions): Holdfast =>
        open(names.map((name) => at(name, user)), options);

      describe.each(["secondaryPreferred", "primaryPreferred", "primary"] as const)(
        "%s",
        (mode) => {
          const options = { readPreference: mode };

          test("gets no rows with a bookmark of another cluster or a newer primary", async () => {
            const bookmark = await written("replayed");
            await using db = list("app", options);
            await expect(db.session({ bookmark: changed(bookmark, { system: "1" }) }).query(READ))
              .rejects.toThrow(BookmarkError);
            await using other = list("app", options);
            await expect(
              other.session({ bookmark: changed(bookmark, { timeline: 2 }) }).query(READ),
            )
              .rejects.toThrow(/newer primary/);
          });

          test("reads on the primary at the role's isolation level", async () => {
            const bookmark = await written("paused");
            await using db = list("one_snapshot", options);
            const session = db.session({ bookmark });
            const results = await Promise.all([1, 2, 3].map(() => session.query(READ)));
            for (const { rows } of results) expect(rows).toMatchObject([{ id }]);
            // The second URL is checked as a replica.
            if (names[0] === "main") {
              expect(results[0]?.rows).toEqual([{ id, level: "repeatable read" }]);
            }
          });

          test("sees its write as a role that may not read positions", async () => {
            const bookmark = await written("paused");
            await using db = list("limited", options);
            expect(await db.session({ bookmark }).query(READ))
              .toMatchObject({ rows: [{ id }], attempts: 1 });
          });
        },
      );
    },
  );

  test("has its token, its session's settings and those of the URL", async () => {
    const bookmark = await written("replayed");
    const tokens = new Set<string | null>();
    const { fetch: counted } = at("copy");
    const inRegion = (one: ReturnType<typeof at>) => ({
      ...one,
      url: `${String(one.url)}?options=-c%20app.region%3Deu`,
    });
    await using db = open([inRegion(at("main")), {
      ...inRegion(at("copy")),
      authToken: () => "ann",
      fetch(to, init) {
        const { Authorization: token = null, ...headers } = init.headers as Record<string, string>;
        if ((init.body as string).includes("/* own */")) tokens.add(token);
        return (counted as typeof fetch)(to, { ...init as RequestInit, headers });
      },
    }]);
    const session = db.session({ bookmark, settings: { role: "tenant", "app.tenant": "7" } });
    const text = `select current_user::text as who, current_setting('app.tenant') as tenant,
      current_setting('app.region') as region /* own */`;
    const [inBatch] = await session.batch([text], { readOnly: true });
    for (const result of [inBatch, await session.query(text)]) {
      expect(result?.rows).toEqual([{ who: "tenant", tenant: "7", region: "eu" }]);
    }
    expect(sent).toEqual(["copy: question, read", "copy: question, read"]);
    expect([...tokens]).toEqual(["Bearer ann"]);
  });
});
