/**
 * On real servers: the old primary goes on with the statements that it has, and commits them after its replica was
 * promoted. They wait for a lock meanwhile.
 */

import pg from "pg";
import { expect, test } from "vitest";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const SCHEMA = `create table t (k text);
  create function wait() returns trigger language plpgsql as
    $$ begin perform pg_advisory_xact_lock_shared(1); return null; end $$;
  create constraint trigger wait after insert on t initially deferred for each row execute function wait()`;
const INSERT = "insert into t values ($1)";

test.skipIf(missing).each(["an endpoint for each server", "one address that moves"])(
  "with %s, a write that only the old primary has is never acknowledged",
  async (way) => {
    await using cluster = await startCluster({ replicas: 1 });
    const [old, next] = [cluster.primary, cluster.replicas[0]!];
    await using stack = new AsyncDisposableStack();
    const admin = new pg.Client(old.url());
    await admin.connect();
    stack.defer(() => admin.end());
    await admin.query(SCHEMA);
    const [a, b] = [old, next].map((node) => postgres(node.url()));
    let target = a!;
    const moving = Object.create(a!, {
      connect: { value: (...how: Parameters<typeof target.connect>) => target.connect(...how) },
    });
    const db = createHoldfast({
      endpoints: way === "one address that moves"
        ? [{ id: "main", connector: moving }]
        : [{ id: "a", connector: a! }, { id: "b", connector: b! }],
    });
    stack.defer(() => db.close());
    const pool = new Pool(db);
    stack.defer(() => pool.end());
    await db.discover();
    await db.tokens.prepare();
    await cluster.waitCaughtUp();
    await admin.query("select pg_advisory_lock(1)");

    const reserved = await db.reserve();
    const calls = {
      single: db.query(INSERT, ["single"]),
      commit: db.transaction((tx) => tx.query(INSERT, ["commit"])),
      batch: db.batch([{ text: INSERT, params: ["batch"] }]),
      script: reserved.script("insert into t values ('script'); select 1"),
      pg: pool.query(INSERT, ["pg"]),
      idempotent: db.query(INSERT, ["idempotent"], { idempotent: true }),
      once: db.query(INSERT, ["once"], { exactlyOnce: true }),
    };
    const outcomes = Promise.all(
      Object.entries(calls).map(async ([name, call]) => [
        name,
        await call.then(() => "ok", (error) => error.cause?.name ?? error.name),
      ]),
    );
    await until(async () => {
      const { rowCount } = await admin.query("select from pg_locks where not granted");
      return rowCount === Object.keys(calls).length;
    }, { what: "all calls to wait for the lock" });

    // A promotion alone replaces no running primary. Open transactions stay writable.
    if (way !== "one address that moves") {
      await old.query("alter system set default_transaction_read_only = on");
      await old.query("select pg_reload_conf()");
    }
    await next.promote();
    target = b!;
    await until(async () => {
      await admin.query(
        "select pg_terminate_backend(pid) from pg_stat_activity where usename = current_user and state = 'idle'",
      );
      await db.discover();
      return db.stats().epoch === 2;
    }, { what: "the news" });
    await admin.query("select pg_advisory_unlock(1)");

    const AMBIGUOUS = "AmbiguousWriteError";
    expect(Object.fromEntries(await outcomes)).toEqual({
      single: AMBIGUOUS,
      commit: AMBIGUOUS,
      batch: AMBIGUOUS,
      script: AMBIGUOUS,
      pg: AMBIGUOUS,
      idempotent: "ok",
      once: "ok",
    });
    expect(await next.query("select k from t order by k"))
      .toEqual([{ k: "idempotent" }, { k: "once" }]);
    await reserved.release();
  },
);
