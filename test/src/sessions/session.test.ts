import { describe, expect, test } from "vitest";
import { errorOf, failure, next, soloStage, stage } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe("read-your-writes by pinning to the primary", () => {
  test("a session reads from the primary for pinAfterWriteMs after its write", async () => {
    const s = stage({ readPreference: "secondary", session: { pinAfterWriteMs: 1_000 } });
    const session = s.db.session();
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
    await s.clock.runUntil(session.query(INSERT));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).toBe("a");
    expect((await s.clock.runUntil(s.db.query("select 1"))).servedBy).not.toBe("a");
    await s.clock.advance(1_000);
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
  });

  test("a session is pinned by a transaction, unless the transaction is read-only", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    await s.clock.runUntil(session.transaction((tx) => tx.query("select 1"), { readOnly: true }));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
    await s.clock.runUntil(session.transaction((tx) => tx.query(INSERT)));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).toBe("a");
  });

  test("a session is pinned by an ambiguous write", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    next(s.a, failure());
    await errorOf(s, session.query(INSERT));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).toBe("a");
  });

  test("a session is not pinned by a write that did not run", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    await errorOf(s, session.query("insert into t values (?)"));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
  });

  test("a session's defaults apply to its calls", async () => {
    const s = stage();
    const session = s.db.session({ readPreference: "secondary", timeoutMs: 40 });
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
    next(s.a, "silence");
    const before = s.clock.now();
    await errorOf(s, session.execute("select 1"));
    expect(s.clock.now() - before).toBe(40);
  });
});

describe("a connection with session state is never reused", () => {
  test.each([
    "set search_path to other; select 1",
    "create temporary table mine (id int); select * from mine",
    "prepare mine as select 1; execute mine",
    "do $$ begin perform claim(1); end $$",
  ])("query() closes the connection after: %s", async (text) => {
    const s = soloStage();
    await s.clock.runUntil(s.db.execute(text));
    await s.clock.runUntil(s.db.execute("select 1"));
    expect(s.a.connects).toBe(2);
    expect(s.a.open).toBe(1);
  });

  test("transaction() closes its connection after a SET", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.transaction((tx) => tx.query("set work_mem to '1GB'")));
    await s.clock.runUntil(s.db.execute("select 1"));
    expect(s.a.connects).toBe(2);
  });
});

describe("inheritance of maxLagMs", () => {
  const behind = async (session: { readPreference?: "secondaryPreferred" } = {}) => {
    const s = stage({ readPreference: { mode: "primary", maxLagMs: 1_000 }, probe: {} });
    s.b.lagMs = 90_000;
    s.c.lagMs = 90_000;
    await s.clock.runUntil(s.db.query("select 1"));
    await s.clock.advance(20_000);
    return { s, session: s.db.session(session) };
  };

  test("a call's read preference inherits the client's limit", async () => {
    const { s } = await behind();
    const read = s.db.query("select 1", [], { readPreference: "secondaryPreferred" });
    expect((await s.clock.runUntil(read)).servedBy).toBe("a");
  });

  test("a session inherits the client's limit, and a call inherits the session's limit", async () => {
    const { s, session } = await behind({ readPreference: "secondaryPreferred" });
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).toBe("a");
    const read = session.query("select 1", [], { readPreference: { mode: "nearest" } });
    expect((await s.clock.runUntil(read)).servedBy).toBe("a");
  });

  test("an explicit maxLagMs overrides the inherited limit", async () => {
    const { s } = await behind();
    const readPreference = { mode: "secondary", maxLagMs: 100_000 } as const;
    const read = s.db.query("select 1", [], { readPreference });
    expect((await s.clock.runUntil(read)).servedBy).not.toBe("a");
  });
});
