/** Drizzle and Kysely over postgres.js 3 and over `holdfast/compat/postgres`. The process, the session and UTC are three zones. */

import * as orm0 from "drizzle-orm";
import * as orm1 from "drizzle-orm-1";
import * as core1 from "drizzle-orm-1/pg-core";
import { drizzle as drizzle1 } from "drizzle-orm-1/postgres-js";
import { migrate as migrate1 } from "drizzle-orm-1/postgres-js/migrator";
import * as core0 from "drizzle-orm/pg-core";
import { drizzle as drizzle0 } from "drizzle-orm/postgres-js";
import { migrate as migrate0 } from "drizzle-orm/postgres-js/migrator";
import { CompiledQuery, Kysely, sql as kyselySql } from "kysely";
import { PostgresJSDialect } from "kysely-postgres-js";
import { Migrator } from "kysely/migration";
import model from "postgres";
import {
  afterAll,
  beforeAll,
  describe,
  expect,
  expectTypeOf,
  onTestFinished,
  test,
  vi,
} from "vitest";
import postgres, { type Sql } from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { migrationsOf } from "../drizzle/migrations.ts";
import { TestServer } from "./postgres-server.ts";
import { failureOf, serverError, shown } from "./statements.ts";

// oxlint-disable typescript/no-explicit-any -- one program runs on two releases of Drizzle

const MIGRATION = [
  `do $$ begin create type mood as enum ('sad', 'ok'); exception when duplicate_object then null; end $$;`,
  `create table authors (id serial primary key, name text not null unique, at timestamp, atz timestamptz, at_text timestamptz,
    day date, day_date date, clock time, span interval, doc jsonb, plain json, big bigint, price numeric, mood mood, moods mood[],
    tags text[], times timestamptz[], days date[], prices numeric[], docs jsonb[], spot point, flag boolean)`,
  `create table posts (id serial primary key, author int not null, at timestamptz); create index on posts (author);`,
  `do $$ begin alter table "posts" add constraint "posts_author" foreign key ("author") references "public"."authors"("id")
    on delete set null; exception when duplicate_object then null; end $$;`,
];

const AT = new Date("2026-03-01T20:30:00.123Z");
// deno-fmt-ignore
const ANN = {
  name: "Ann", at: AT, atz: AT, at_text: "2026-03-01 10:00:00.123456", day: "2026-03-01", day_date: AT, clock: "10:00:00",
  span: "1 day", doc: { a: [1, { b: null }], at: AT }, plain: ["x"], big: 2n ** 53n + 1n, price: "1.50", mood: "ok", moods: ["ok", "sad"],
  tags: ['a"b', "c,d"], times: [AT], days: ["2026-03-01"], prices: ["1.10"], docs: [{ a: 1 }], spot: [1, 2], flag: true,
};

function tablesOf(core: any): any {
  const { timestamp, date, jsonb, numeric, text } = core, mood = core.pgEnum("mood", ["sad", "ok"]);
  const zoned = (more = {}) => timestamp({ withTimezone: true, ...more });
  // deno-fmt-ignore
  const authors = core.pgTable("authors", {
    id: core.serial().primaryKey(), name: text().notNull(), at: timestamp(), atz: zoned(), at_text: zoned({ mode: "string" }),
    day: date(), day_date: date({ mode: "date" }), clock: core.time(), span: core.interval(), doc: jsonb(), plain: core.json(),
    big: core.bigint({ mode: "bigint" }), price: numeric(), mood: mood(), moods: mood().array(), tags: text().array(),
    times: zoned().array(), days: date().array(), prices: numeric().array(), docs: jsonb().array(), spot: core.point(), flag: core.boolean(),
  });
  return {
    authors,
    posts: core.pgTable("posts", {
      id: core.serial().primaryKey(),
      author: core.integer(),
      at: zoned(),
    }),
  };
}

const RELEASES = {
  "0.45": () => {
    const tables = tablesOf(core0), { authors, posts } = tables;
    const ofAuthors = orm0.relations(authors, ({ many }) => ({ posts: many(posts) }));
    const ofPosts = orm0.relations(
      posts,
      ({ one }) => ({ by: one(authors, { fields: [posts.author], references: [authors.id] }) }),
    );
    const open = (client: model.Sql): any =>
      drizzle0(client, { schema: { ...tables, ofAuthors, ofPosts } });
    return { ...tables, orm: orm0, open, migrate: migrate0, version: "0.45" };
  },
  "1.0": () => {
    const tables = tablesOf(core1);
    const relations = orm1.defineRelations(tables, (r: any) =>
      ({
        authors: { posts: r.many.posts({ from: r.authors.id, to: r.posts.author }) },
      }) as never);
    const open = (client: model.Sql): any => drizzle1({ client, relations });
    return { ...tables, orm: orm1, open, migrate: migrate1, version: "1.0" };
  },
};

/** What a call gives, or the server's error behind the library's. */
function outcomeOf(work: () => PromiseLike<unknown>): Promise<string> {
  return (async () => await work())().then(
    (value) => shown(Array.isArray(value) ? [...value] : value),
    (error: Error) => {
      const ofServer = [error, error.cause as Error | undefined].find((one) =>
        one?.name === "PostgresError"
      );
      return `fails: ${ofServer ? shown(serverError(ofServer)) : error.name}`;
    },
  );
}

async function drizzleProgram(
  { authors, posts, orm: { eq, gt, inArray, sql }, open }: any,
  client: model.Sql,
): Promise<Record<string, string>> {
  const db = open(client),
    names = () => db.select({ name: authors.name }).from(authors).orderBy(authors.name);
  const byName = db.select().from(authors).where(eq(authors.name, sql.placeholder("name"))).prepare(
    "by_name",
  );
  const steps: Record<string, () => PromiseLike<unknown>> = {
    "insert": () => db.insert(authors).values(ANN).returning(),
    "insert without values": () => db.insert(authors).values({ name: "Bob" }).returning(),
    "a duplicate key": () => db.insert(authors).values({ name: "Ann" }),
    "a count": async () =>
      (await db.insert(posts).values([{ author: 1, at: AT }, { author: 1 }])).count,
    "JSON scalars": async () => {
      const all = [];
      for (const doc of ["text", "1", '{"a":1}', 5, true, [], null]) {
        all.push(
          await db.update(authors).set({ doc, plain: doc }).where(eq(authors.id, 2))
            .returning({
              doc: authors.doc,
              plain: authors.plain,
              stored: sql`${authors.doc}::text`,
            }),
        );
      }
      return all;
    },
    "a prepared query, repeated": async () => {
      const all = [];
      for (let i = 0; i < 5; i++) all.push(await byName.execute({ name: "Ann" }));
      return all;
    },
    "conditions": () =>
      names().where(
        sql`${gt(authors.atz, new Date(0))} and ${inArray(authors.day, ["2026-03-01"])}`,
      ),
    "a relational query": () =>
      db.query.authors.findMany({ with: { posts: true }, orderBy: (one: any) => one.id }),
    "a join": () =>
      db.select().from(posts).leftJoin(authors, eq(posts.author, authors.id)).orderBy(posts.id),
    "expressions": () =>
      db.select({
        at: sql`max(atz)`,
        moods: sql`array_agg(mood) filter (where mood = 'ok')`,
        ids: sql`array_agg(id order by id)`,
        doc: sql`'{"a":1}'::jsonb`,
        bytes: sql`'\\x00ff'::bytea`,
        count: sql`count(*)`,
        share: sql`0.5::float8`,
      }).from(authors),
    "execute()": () => db.execute(sql`select * from authors order by id`),
    "a Date in sql": () => db.execute(sql`select ${AT}::timestamptz a`),
    "an object in sql": () => db.execute(sql`select ${{ a: 1 }}::jsonb a`),
    "strings in sql": () =>
      db.execute(
        sql`select ${"2026-03-01 10:00"}::timestamptz a, ${'{"a":1}'}::jsonb b, ${"10:00"}::time c`,
      ),
    "the tag beside it": () =>
      client`select atz, at, times, ${"2026-03-01 10:00"}::timestamptz b from authors where id = 1`,
    "overlapping transactions": async () => {
      let resolve = (): void => {};
      const allBegun = new Promise<void>((own) => resolve = own);
      let begun = 0;
      await Promise.allSettled([0, 1, 2, 3].map((i) =>
        db.transaction(async (tx: any) => {
          await tx.insert(authors).values({ name: `t${i}` });
          if (++begun === Math.min(4, client.options.max ?? 4)) resolve();
          await allBegun;
          if (i % 2) tx.rollback();
        })
      ));
      return await names();
    },
    "a savepoint": () =>
      db.transaction(async (tx: any) => {
        const inner = await outcomeOf(() =>
          tx.transaction((one: any) => one.insert(authors).values({ name: "Ann" }))
        );
        return [
          inner,
          await tx.insert(authors).values({ name: "Cy" }).returning({ name: authors.name }),
        ];
      }),
    "a mode": () =>
      db.transaction(
        (tx: any) =>
          tx.execute(
            sql`select current_setting('transaction_isolation') a, current_setting('transaction_read_only') b`,
          ),
        { isolationLevel: "serializable", accessMode: "read only" },
      ),
    "a conflict runs once": async () => {
      let runs = 0;
      return [
        await outcomeOf(() =>
          db.transaction((
            tx: any,
          ) => (runs++, tx.execute(sql`do $$ begin raise using errcode = '40001'; end $$`)))
        ),
        runs,
      ];
    },
    "$count()": () => db.$count(authors),
  };
  const answers: Record<string, string> = {};
  for (const [name, step] of Object.entries(steps)) answers[name] = await outcomeOf(step);
  return answers;
}

interface Tables {
  events: { id: number; at?: Date; doc?: unknown };
}

const kyselyOver = (client: model.Sql) =>
  new Kysely<Tables>({ dialect: new PostgresJSDialect({ postgres: client }) });

async function kyselyProgram(client: model.Sql): Promise<string[]> {
  const db = kyselyOver(client), all = db.selectFrom("events").selectAll().orderBy("id");
  const up = (one: Kysely<unknown>) =>
    kyselySql`create table events (id int primary key, at timestamptz, doc jsonb)`.execute(one)
      .then(() => {});
  const migrator = new Migrator({
    db,
    provider: { getMigrations: () => Promise.resolve({ one: { up } }) },
  });
  const add = (on: Kysely<Tables>, id: number) =>
    on.insertInto("events").values({ id, at: AT, doc: kyselySql`${{ a: [id] }}` }).execute();
  const answers = [];
  for (
    const step of [
      () => migrator.migrateToLatest(),
      () => migrator.migrateToLatest(),
      () => add(db, 1),
      () => add(db, 1),
      async () =>
        (await Promise.allSettled([2, 3, 4, 5].map((id) =>
          db.transaction().execute(async (tx) => {
            await add(tx, id);
            if (id % 2) throw new Error("declined");
          })
        ))).map(({ status }) => status),
      () => all.execute(),
      async () => {
        const rows = [];
        for await (const row of all.stream(2)) rows.push(row);
        return rows;
      },
    ]
  ) answers.push(await outcomeOf(step));
  return answers;
}

describe.skipIf(whyNoCluster())(
  `libraries over holdfast/compat/postgres ${whyNoCluster() ?? ""}`,
  () => {
    const server = new TestServer(0);
    const connection = { TimeZone: "America/New_York" },
      OPTIONS = { connection, onnotice: () => {} };
    // In another zone postgres.js 3 shifts a `timestamp` (`postgres-times.test.ts`).
    beforeAll(() => void vi.stubEnv("TZ", "America/New_York"));
    afterAll(() => void vi.unstubAllEnvs());

    const clear = () =>
      server.cluster.primary.query(
        "drop schema if exists drizzle cascade; drop table if exists posts, authors, events, kysely_migration, kysely_migration_lock; drop type if exists mood",
      );
    function driver(options: object = {}): model.Sql {
      const sql = model(server.url, { ...OPTIONS, ...options });
      onTestFinished(() => sql.end({ timeout: 0 }));
      return sql;
    }
    const dropIn = (options: object = {}): Sql => server.open({ ...OPTIONS, ...options });
    const onClient = (): Sql => server.open({}, server.client({ url: server.url, connection }));

    describe.each(Object.entries(RELEASES))("Drizzle %s", (_, releaseOf) => {
      const release = releaseOf();
      async function migrated(open: () => model.Sql): Promise<model.Sql> {
        await clear();
        using folder = migrationsOf(MIGRATION, release.version);
        const db = release.open(open());
        for (let i = 0; i < 2; i++) await release.migrate(db, folder);
        // postgres.js knows only the types that exist at its login.
        return open();
      }

      test.each([
        ["default options", {}, dropIn],
        ["max: 1", { max: 1 }, dropIn],
        ["prepare: false", { prepare: false }, dropIn],
        ["fetch_types: false", { fetch_types: false }, dropIn],
        ["a transform of values", {
          transform: { value: (one: unknown) => one === "Ann" ? "ANN" : one },
        }, dropIn],
        ["the application's client", {}, onClient],
      ])("gives the driver's answers with %s", async (_, options, open) => {
        const expected = await drizzleProgram(release, await migrated(() => driver(options)));
        expect(expected["a duplicate key"]).toContain("23505");
        expect(await drizzleProgram(release, await migrated(() => open(options)))).toEqual(
          expected,
        );
      });

      test("shares a connection between the tags of requests, and leaves other tags their dates", async () => {
        const options = server.named(), pids = new Set();
        for (let i = 0; i < 12; i++) {
          const [row] = await release.open(postgres(server.url, options)).execute(
            "select pg_backend_pid() pid",
          );
          pids.add(row.pid);
        }
        const [row] = await server.open(options)`select pg_backend_pid() pid, ${AT} at`;
        expect([...pids].map((pid) => ({ pid, at: AT }))).toEqual([row]);
      });

      test("keeps an insert of JSON prepared", async () => {
        await migrated(dropIn);
        const sql = dropIn({ max: 1 }), db = release.open(sql);
        for (let i = 0; i < 5; i++) {
          await db.insert(release.authors).values({ name: `n${i}`, doc: { i } });
        }
        expect(
          await sql`select from pg_prepared_statements where statement like 'insert into "authors"%'`,
        ).toHaveLength(1);
        expect(await sql`select doc from authors where name = 'n4'`).toEqual([{ doc: { i: 4 } }]);
      });

      test("waits through a restart, in which the driver fails", async () => {
        await migrated(dropIn);
        const { authors, open } = release;
        const add = (db: any, name: string) => db.insert(authors).values({ name });
        await throughRestart((client, name) => [
          add(open(client), `${name} alone`),
          open(client).transaction((tx: any) => add(tx, `${name} in a transaction`)),
        ]);
        expect(await dropIn()`select name from authors order by name`).toEqual([{
          name: "drop-in alone",
        }, { name: "drop-in in a transaction" }]);
      });
    });

    /** Makes the calls while the server is down. Those of the driver have to fail, and those of the drop-in to succeed. */
    async function throughRestart(
      calls: (client: model.Sql, name: string) => PromiseLike<unknown>[],
    ): Promise<void> {
      const [theirs, ours] = [driver(), dropIn()], { primary } = server.cluster;
      await Promise.all([theirs`select 1`, ours`select 1`]);
      await primary.stop();
      const waiting = Promise.allSettled(calls(ours, "drop-in"));
      const failed = await Promise.allSettled(calls(theirs, "driver"));
      await primary.start();
      expect(failed.map(({ status }) => status)).toEqual(["rejected", "rejected"]);
      expect(await waiting).toMatchObject([{ status: "fulfilled" }, { status: "fulfilled" }]);
    }

    test("Kysely gives the driver's answers, and waits through a restart", async () => {
      await clear();
      const expected = await kyselyProgram(driver());
      expect(expected[3]).toContain("23505");
      await clear();
      expect(await kyselyProgram(dropIn())).toEqual(expected);
      await throughRestart((client, name) => {
        const db = kyselyOver(client), id = name === "driver" ? 10 : 20;
        return [
          db.insertInto("events").values({ id }).execute(),
          db.transaction().execute((tx) =>
            tx.insertInto("events").values({ id: id + 1 }).execute()
          ),
        ];
      });
      expect(await dropIn()`select id from events where id >= 10 order by id`).toEqual([
        { id: 20 },
        { id: 21 },
      ]);
    });

    test("under Kysely a lock that would end with its statement fails, and one that can be used does not", async () => {
      const lock = kyselySql<{ got: boolean }>`select pg_try_advisory_lock(42) got`;
      const [first, second] = [kyselyOver(dropIn()), kyselyOver(dropIn())];
      await expect(kyselySql`select pg_advisory_lock(41)`.execute(first)).rejects.toThrow(
        "db.connection()",
      );
      await expect(kyselySql`select pg_try_advisory_lock(40)`.execute(first)).rejects.toThrow(
        "max: 1",
      );
      await first.connection().execute(async (own) => {
        expect((await lock.execute(own)).rows).toEqual([{ got: true }]);
        expect((await lock.execute(second)).rows).toEqual([{ got: false }]);
        expect((await kyselySql`select 1 where pg_try_advisory_lock(42)`.execute(second)).rows)
          .toEqual([]);
      });
      expect(
        (await kyselySql`select pg_advisory_lock(43)`.execute(kyselyOver(dropIn({ max: 1 })))).rows,
      ).toHaveLength(1);
    });

    test.each([
      "set work_mem = '5MB'",
      "create temp table mine (n int)",
      "/* traced */ begin",
      "select n, false as done from generate_series(50, 51) n where pg_try_advisory_lock(n) limit 1",
    ])("under Kysely a lone statement fails, and works in connection(): %s", async (text) => {
      const db = kyselyOver(dropIn()), statement = kyselySql.raw(text);
      await expect(statement.execute(db)).rejects.toMatchObject({ code: "USAGE" });
      await db.connection().execute(async (own) => {
        await statement.execute(own);
        await kyselySql`select 1`.execute(own);
      });
    });

    test("under Kysely a lone lock also fails after a hook's setting, which alone does not", async () => {
      const db = new Kysely({
        dialect: new PostgresJSDialect({
          postgres: dropIn(),
          onReserveConnection: async (connection) =>
            void await connection.executeQuery(CompiledQuery.raw("set work_mem = '5MB'")),
        }),
      });
      expect((await kyselySql`show work_mem`.execute(db)).rows).toEqual([{ work_mem: "5MB" }]);
      await expect(kyselySql`select pg_try_advisory_lock(60)`.execute(db)).rejects
        .toMatchObject({ code: "USAGE" });
    });

    test("the libraries take the tag without a cast, and it keeps its own types", async () => {
      const sql = dropIn(), db = drizzle0(sql);
      expectTypeOf(drizzle1({ client: dropIn() }).$client).toEqualTypeOf<Sql>();
      expectTypeOf(db.$client<{ a: 1 }[]>`select 1 a`).resolves.items.toEqualTypeOf<{ a: 1 }>();
      expectTypeOf<ReturnType<Sql["json"]>>().toEqualTypeOf<postgres.Parameter>();
      expect(new PostgresJSDialect({ postgres: sql, controlPostgres: postgres })).toBeDefined();
      const { cause } = await failureOf(db.execute(orm0.sql`select ${AT}::timestamptz`));
      expect(cause.message).toContain("toISOString()");
      expect(findHoldfastError(await failureOf(db.execute("select 1 / 0")))?.sqlState).toBe(
        "22012",
      );
    });

    test("any parser or serializer that is set on the options applies, also after the first statement", async () => {
      const program = async (sql: model.Sql) => {
        const ask = () =>
          sql`select ${"a"}::text a, ${5}::int b, ${[
            "b",
          ]}::text[] c, 7::int8 d, now() > ${AT} e, ${AT}::timestamptz f`;
        const before = await ask(), { parsers, serializers } = sql.options, date = parsers[1184];
        Object.assign(serializers, {
          25: (text: string) => text.toUpperCase(),
          23: (value: number) => `${value + 1}`,
        });
        Object.assign(parsers, { 20: BigInt, 1184: (text: string) => Number(date?.(text)) });
        return shown([
          ...before,
          ...await sql`select ${"a"}::text a, ${5}::int b, ${[
            "b",
          ]}::text[] c, 7::int8 d, ${AT}::timestamptz f`,
        ]);
      };
      expect(await program(dropIn())).toBe(await program(driver()));
    });
  },
);
