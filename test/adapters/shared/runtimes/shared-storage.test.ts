import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "vitest";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { SharedStorage } from "../../../../adapters/shared/runtimes/shared-storage.ts";
import { webRuntime } from "../../../../adapters/shared/runtimes/web.ts";
import { createHoldfastOn, lazySql } from "../../../../mod.ts";

/** A runtime whose native storages are counted while they are enabled. */
function counted() {
  const enabled = new Set<object>();
  const shared = new SharedStorage(() => {
    const native = new AsyncLocalStorage<never>();
    enabled.add(native);
    return {
      run: (value, work) => native.run(value as never, work),
      // As before Node 24, a disabled storage has no value in any context.
      getStore: () => enabled.has(native) ? native.getStore() : undefined,
      disable: () => void enabled.delete(native),
    };
  });
  const runtime = { ...webRuntime, asyncLocal: <T>() => shared.create<T>() };
  const connect = () =>
    createHoldfastOn(runtime, { endpoints: [{ id: "a", connector: scripted() }] });
  return { enabled, shared, connect };
}

test("values are independent, also across an await and after another one was disabled", async () => {
  const { shared } = counted(), a = shared.create(), b = shared.create();
  await a.run("a", () =>
    b.run("b", async () => {
      await a.run("inner", async () =>
        expect([await a.getStore(), b.getStore()]).toEqual(["inner", "b"]));
      b.disable();
      expect(a.getStore()).toBe("a");
    }));
  expect([a.getStore(), b.getStore()]).toEqual([undefined, undefined]);
});

test("all clients share one storage, which is disabled when the last one is closed", async () => {
  const { enabled, connect } = counted(), clients = [connect(), connect(), connect()];
  for (const db of clients) await db.withSession(() => db.query("select 1"));
  for (const db of clients) {
    expect(enabled.size).toBe(1);
    await db.close();
  }
  expect(enabled.size).toBe(0);
});

test("after close(), a tenant does not get the rows that a lazy statement has read as the login", async () => {
  const db = counted().connect();
  let resume = () => {};
  const notes = lazySql(db)`select * from notes`;
  const rows = await notes;
  const late = db.withSession(async () => {
    await new Promise<void>((resolve) => resume = resolve);
    return await notes;
  }, { settings: { "app.tenant": "ann" } });
  await db.close();
  resume();
  await expect(late).rejects.toMatchObject({ code: "CLOSED" });
  expect(await notes).toBe(rows);
});
