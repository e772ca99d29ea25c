/** A statement keeps its session, its client and its transaction, whether it is nested or awaited later. */

import { Readable } from "node:stream";
import { describe, expect, test } from "vitest";
import { copyTo } from "../../../adapters/integrations/copy/mod.ts";
import {
  type Holdfast,
  lazySql,
  type Session,
  type SessionOptions,
  sessionPerRequest,
  sql,
} from "../../../mod.ts";
import { as, missing, NOBODY, tenants, WAYS, WHO } from "./tenants.ts";

type Handle = Parameters<typeof lazySql>[0];
type Tag = (strings: TemplateStringsArray, ...values: unknown[]) => never;

const REFUSED = { code: "USAGE", executed: "no" };
const who = sql.raw(WHO);
const member = (tenant: string) => [{ role: "member", tenant }];

/** Each sends a query, and resolves to its rows. */
const NESTINGS: Record<string, (on: Holdfast | Session, query: never) => Promise<unknown>> = {
  "a batch": async (on, query) => (await on.batch(["select 1", query]))[1]?.rows,
  "a transaction's list": async (on, query) => (await on.transaction([query]))[0]?.rows,
  "query()": async (on, query) => (await on.query(query)).rows,
  "a subquery": async (on, query) => (await on.sql`select * from (${query}) s`).rows,
  "a lazy statement": async (on, query) => await lazySql(on)`with c as (${query}) table c`,
  "a list of fragments": async (on, query) => (await on.sql`${[query, sql`limit 1`]}`).rows,
  "sql.join": async (on, query) => (await on.execute(sql.join([query, query], sql` union `))).rows,
  "a stream": async (on, query) => await Readable.from(on.stream(query)).toArray(),
  "a transaction": async (on, query) => {
    const kept = sql`${query}`;
    return (await on.transaction((tx) => tx.sql`${kept}`)).rows;
  },
  "a reserved connection": async (on, query) => {
    const kept = sql`${query}`;
    return (await on.reserve((connection) => connection.query(kept))).rows;
  },
};

describe.skipIf(missing)("the session of a statement", () => {
  const place = tenants();

  describe.each<[string, (on: Handle) => Tag]>([
    ["db.sql", (on) => on.sql.bind(on) as Tag],
    ["lazySql", (on) => lazySql(on) as unknown as Tag],
  ])("of %s", (_, tagOf) => {
    test.each(Object.entries(NESTINGS))("is not lost in %s", async (_in, send) => {
      await using db = place.open("direct");
      await using other = place.open("direct");
      const ann = db.session(as("t1"));
      for (const on of [db, db.session(as("t2")), db.session({ withoutTenant: true })]) {
        await expect(send(on, tagOf(ann)`${who}`)).rejects.toMatchObject(REFUSED);
        await expect(send(on, tagOf(db)`${tagOf(ann)`${who}`}`)).rejects.toMatchObject(REFUSED);
      }
      await expect(send(db, tagOf(other)`${who}`)).rejects.toMatchObject(REFUSED);
      const outside = (pinned: Handle) => send(db, tagOf(pinned)`${who}`);
      await expect(db.transaction(outside)).rejects.toMatchObject(REFUSED);
      await expect(db.reserve(outside)).rejects.toMatchObject(REFUSED);
    });

    test.each(Object.entries(NESTINGS))(
      "is that of %s where it loses nothing",
      async (_in, send) => {
        await using db = place.open("direct");
        const ann = db.session(as("t1"));
        for (
          const on of [ann, db, db.session(), db.session(as("t1")), db.session({ role: "member" })]
        ) {
          expect(await send(ann, tagOf(on)`${who}`)).toEqual(member("t1"));
        }
        expect(await send(db, tagOf(db.session())`${who}`)).toEqual(NOBODY);
        expect(await db.withSession(() => send(db, tagOf(db)`${who}`), as("t1")))
          .toEqual(member("t1"));
      },
    );

    test("a refused write runs nowhere, and the error says where it was made", async () => {
      await using db = place.open("direct");
      await using other = place.open("direct");
      const add = (on: Handle) => db.batch([tagOf(on)`call add('refused', false)`]);
      await expect(add(other)).rejects.toThrow("on another client");
      await expect(add(db.session(as("t1")))).rejects.toThrow("another role");
      await expect(db.transaction(add)).rejects.toThrow("on a transaction");
      const copy = async () => copyTo(db, sql`copy (${tagOf(other)`table doc`}) to stdout`);
      await expect(copy()).rejects.toMatchObject(REFUSED);
      await Promise.all([db.close(), other.close()]);
      expect(await place.cluster.primary.query("table entry")).toEqual([]);
    });

    test("is not lost where it only wraps a statement of the client", async () => {
      await using db = place.open("direct");
      await using other = place.open("direct");
      const send = (maker: Handle) =>
        db.session({ withoutTenant: true }).batch([tagOf(maker)`${tagOf(db)`${who}`}`]);
      await expect(send(db.session(as("t1")))).rejects.toMatchObject(REFUSED);
      await expect(send(other)).rejects.toMatchObject(REFUSED);
      await expect(db.transaction(send)).rejects.toMatchObject(REFUSED);
    });

    test("a mere clause fits anywhere, except a tenant's in a statement of the login", async () => {
      await using db = place.open("direct");
      await using other = place.open("direct");
      const ann = db.session(as("t1"));
      const find = async (on: Handle, maker: Handle) => {
        const clause = tagOf(maker)`where n = ${1} and tenant in ('t2', 'select') for update`;
        return (await on.sql`${tagOf(maker)``} select tenant from doc ${clause}`).rows;
      };
      const found = [{ tenant: "t2" }];
      expect(await find(db, db.session({ settings: { work_mem: "8MB" } }))).toEqual(found);
      expect(await find(db, other)).toEqual(found);
      expect(await other.withSession(() => find(db, other), as("t1"))).toEqual(found);
      expect(await db.transaction((tx) => find(db, tx))).toEqual(found);
      expect(await find(db.session(as("t2")), ann)).toEqual(found);
      expect(await find(db.session({ withoutTenant: true }), ann)).toEqual(found);
      await expect(find(db, ann)).rejects.toMatchObject(REFUSED);
    });

    test("a transaction's statement fits into that of its savepoint", async () => {
      await using db = place.open("direct");
      const { rows } = await db.session(as("t1")).transaction((tx) =>
        tx.savepoint((inner) => inner.sql`${tagOf(tx)`${who}`}`)
      );
      expect(rows).toEqual(member("t1"));
    });
  });

  test.each(WAYS)(
    "%s: a lazy one runs for the tenant who awaits it, or else where it was made",
    async (way) => {
      await using db = place.open(way);
      const make = () => ({ query: lazySql(db)`${who}` });
      const asBob = ({ query }: ReturnType<typeof make>) => db.withSession(() => query, as("t2"));
      expect(await (await db.withSession(make, as("t1"))).query).toEqual(member("t1"));
      expect(await asBob(await db.withSession(make, as("t1")))).toEqual(member("t2"));
      expect(await asBob(await db.withSession(make))).toEqual(member("t2"));
      expect(await asBob(await db.withSession(make, { withoutTenant: true }))).toEqual(NOBODY);
      expect(await asBob({ query: lazySql(db.session())`${who}` })).toEqual(NOBODY);
      expect(await asBob({ query: lazySql(db.session(as("t1")))`${who}` })).toEqual(member("t1"));
      expect(await asBob(make())).toEqual(member("t2"));
      expect(await make().query).toEqual(NOBODY);
    },
  );

  describe.each<SessionOptions>([
    {},
    { settings: { work_mem: "8MB" } },
    { settings: { "app.request_id": "r1" } },
    { role: "member" },
  ])("inside a session with %j", (around) => {
    test("a lazy write runs for the tenant who awaits it first, and only once", async () => {
      await using db = place.open("direct");
      await db.withSession(async () => {
        const add = lazySql(db)`insert into entry values ('lazy') returning who as role, tenant`;
        expect(await db.withSession(() => add, as("t1"))).toEqual(member("t1"));
        await expect(db.withSession(() => add, as("t2"))).rejects.toMatchObject(REFUSED);
        expect(await add).toEqual(member("t1"));
      }, around);
      expect((await db.execute("delete from entry")).rowsAffected).toBe(1);
    });

    test("a tenant's lazy statement keeps its tenant, and a tenant gets no rows of the login", async () => {
      await using db = place.open("direct");
      await db.withSession(async () => {
        const make = () => [lazySql(db)`${who}`];
        expect(await (await db.withSession(make, as("t1")))[0]).toEqual(member("t1"));
        const [ofLogin] = make();
        await ofLogin;
        expect(await db.withSession(() => ofLogin, as("t1"))).toEqual(member("t1"));
        const [ofAnn] = await db.withSession(make, as("t1"));
        await expect(db.transaction(() => [ofAnn])).rejects.toMatchObject(REFUSED);
      }, around);
    });
  });

  test("withoutTenant reads a shared statement again, unless it encloses the tenant's session", async () => {
    await using db = place.open("direct");
    const shared = lazySql(db)`${who}`, withoutTenant = true;
    await db.withSession(async () => {
      await db.withSession(() => shared, as("t1"));
      expect(await shared).toEqual(member("t1"));
    }, { withoutTenant });
    const { rows: ofLogin } = await db.query(who);
    expect(await db.withSession(() => shared, { withoutTenant })).toEqual(ofLogin);
    const [ofAnn] = await db.withSession(() => [lazySql(db)`${who}`], as("t1"));
    expect(await db.withSession(() => ofAnn, { withoutTenant })).toEqual(member("t1"));
  });

  test("an unrelated session with only a tenant's role gets its own rows", async () => {
    await using db = place.open("direct");
    const shared = lazySql(db)`${who}`;
    await db.withSession(() => shared, as("t1"));
    expect(await db.withSession(() => shared, { role: "member" })).toEqual([{
      role: "member",
      tenant: null,
    }]);
  });

  test("a cached lazy read, with its subquery, gives each request its own rows", async () => {
    await using db = place.open("direct");
    const tag = lazySql(db);
    let cached: Promise<unknown> | undefined;
    const handler = sessionPerRequest(db, async (request: Request) => {
      const tenant = new URL(request.url).pathname.slice(1);
      return await db.withSession(async () => {
        cached ??= tag`select * from (${tag`${who}`}) s`;
        expect(await cached).toBe(await cached);
        return Response.json(await cached);
      }, tenant ? as(tenant) : {});
    });
    for (const tenant of ["t1", "t2", "", "t1"]) {
      const response = await handler(new Request(`http://localhost/${tenant}`));
      expect(await response.json()).toEqual(tenant ? member(tenant) : NOBODY);
    }
  });

  test.each(["select tenant()", "select from doc for update", "delete from entry returning note"])(
    "one tenant's lazy %j is refused for another, before and after it has run",
    async (text) => {
      await using db = place.open("direct");
      const [query] = await db.withSession(() => [lazySql(db)`${sql.raw(text)}`], as("t1"));
      for (let run = 0; run < 2; run++) {
        await expect(db.withSession(() => query, as("t2"))).rejects.toMatchObject(REFUSED);
        await expect(db.session(as("t2")).transaction(() => [query])).rejects.toMatchObject(
          REFUSED,
        );
        await db.withSession(() => query, as("t1"));
      }
    },
  );

  test.each([0, 1])(
    "a lazy write without rows runs once, where it was made (first awaited by session %i)",
    async (first) => {
      await using db = place.open("direct");
      const sessions = [as("t1"), as("t2"), { settings: { "app.request_id": "r3" } }];
      const [add] = await db.withSession(
        () => [lazySql(db)`insert into entry values ('once')`],
        sessions[0],
      );
      for (const session of [sessions[first], ...sessions]) {
        expect((await db.withSession(() => add, session)).count).toBe(1);
      }
      expect((await db.query("delete from entry returning tenant")).rows).toEqual([{
        tenant: "t1",
      }]);
    },
  );

  test("a lazy write without rows never begins for a tenant with the rights of the login", async () => {
    await using db = place.open("direct");
    const make = () => [lazySql(db)`insert into entry values ('once')`];
    const request = (id: string) => ({ settings: { "app.request_id": id } });
    const [ofRequest] = await db.withSession(make, request("r1"));
    const labelled = { role: "member", settings: { "app.request_id": "r2", "app.tenant": "t1" } };
    for (const tenant of [as("t1"), labelled]) {
      await expect(db.withSession(() => ofRequest, tenant)).rejects.toMatchObject(REFUSED);
    }
    const [ofSession] = await db.withSession(make, {});
    await db.withSession(() => ofSession, as("t1"));
    expect((await db.query("delete from entry returning tenant")).rows).toEqual([{ tenant: "t1" }]);
  });

  test("a lazy write that was made in no session is not reported as done to a second tenant", async () => {
    await using db = place.open("direct");
    const clear = lazySql(db)`delete from entry`;
    await db.withSession(() => clear, as("t1"));
    await expect(db.withSession(() => clear, as("t2"))).rejects.toMatchObject(REFUSED);
  });

  test("a session's lazy statement that a tenant's transaction has run is refused for another", async () => {
    await using db = place.open("direct");
    const query = lazySql(db.session())`${who}`;
    expect(await db.session(as("t1")).transaction(() => query)).toEqual(member("t1"));
    await expect(db.withSession(() => query, as("t2"))).rejects.toMatchObject(REFUSED);
  });

  test("a tag that was made in one session serves the next", async () => {
    await using db = place.open("direct");
    const tag = await db.withSession(() => lazySql(db), as("t1"));
    expect(await db.withSession(() => tag`${who}`, as("t2"))).toEqual(member("t2"));
  });

  test("a shared lazy statement does not give its rows to another tenant", async () => {
    await using db = place.open("direct", { requireTenant: "app.tenant" });
    const shared = lazySql(db)`${who}`;
    const rows = await db.withSession(() => shared, as("t1"));
    expect(await db.withSession(() => shared, as("t2"))).toEqual(member("t2"));
    await expect(shared).rejects.toMatchObject(REFUSED);
    expect(await db.withSession(() => shared, as("t1"))).toBe(rows);
  });

  test("a transaction does not return the rows that a lazy statement has read for another tenant", async () => {
    await using db = place.open("direct");
    const shared = lazySql(db)`${who}`;
    const rows = await db.withSession(() => shared, as("t1"));
    expect(await db.session(as("t2")).transaction(() => [shared])).toEqual([member("t2")]);
    expect(await db.session(as("t1")).transaction(() => shared)).toBe(rows);
  });

  test("a lazy statement of the client has the tenant of the transaction that returns it", async () => {
    await using db = place.open("direct", { requireTenant: "app.tenant" });
    const results = await db.session(as("t1")).transaction(() => [lazySql(db)`${who}`]);
    expect(results).toEqual([member("t1")]);
  });

  test("a transaction refuses a lazy statement that was made in another tenant's session", async () => {
    await using db = place.open("direct");
    const ann = db.session(as("t1")), bob = lazySql(db.session(as("t2")));
    await expect(ann.transaction(() => [bob`${who}`])).rejects.toMatchObject(REFUSED);
    await ann.transaction(async (tx) => {
      const [query] = await db.withSession(() => [lazySql(tx)`${who}`], as("t2"));
      await expect(query).rejects.toMatchObject(REFUSED);
    });
  });
});
