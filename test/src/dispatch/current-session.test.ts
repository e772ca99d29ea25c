import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "vitest";
import { stage } from "../../support/stage/mod.ts";

test("runAs() changes the current session only where one of the two has an identity", async () => {
  const { db } = stage({ requireTenant: [] }, { asyncLocal: () => new AsyncLocalStorage() });
  const scoped = db["~scoped"]();
  const roleOf = () => scoped.get()?.["~defaults"].settings?.entries;
  const tenant = db.session({ role: "ann" }), plain = db.session();
  expect(scoped.runAs(tenant, () => "runs before the first withSession")).toBeTypeOf("string");
  await db.withSession(() => {
    expect(scoped.runAs(plain, () => scoped.get())).toBe(scoped.get());
    expect(scoped.runAs(tenant, roleOf)).toEqual([["role", "ann"]]);
  });
  await db.withSession(() => expect(scoped.runAs(plain, roleOf)).toBeUndefined(), { role: "bob" });
});
