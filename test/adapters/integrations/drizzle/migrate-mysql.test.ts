/** The lock of `migrate()` on MySQL at PlanetScale. */

import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../../adapters/connectors/planetscale/mod.ts";
import { drizzleMySql, migrate } from "../../../../adapters/integrations/drizzle/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { until } from "../../../support/cluster/wait.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import { folderOf, PRICES, TO_CENTS, UNTIDY } from "./migrations.ts";

const missing = whyNoMysql();
/** Waits until the test opens the gate. */
const GATE = "do get_lock('gate', 60), release_lock('gate')";

describe.skipIf(missing)(`migrate() at PlanetScale ${missing ?? ""}`, () => {
  const ground = planetscaleGround();
  const ask = (text: string) => ground.pair.primary.query(text);
  const sent = (start: string) => ground.double.log.filter((text) => text.startsWith(start));
  beforeEach(async () => {
    await ask("drop table if exists prices, __drizzle_migrations");
    ground.double.log.length = 0;
  });

  async function apply(files: readonly (readonly string[])[], signal?: AbortSignal) {
    const db = connect(ground.double.url(), { pool: { max: 1 }, alerts: false });
    onTestFinished(() => db.close());
    using folder = folderOf(files);
    await migrate(drizzleMySql(db.session(signal ? { signal } : {})), folder);
  }
  const failureOf = (work: Promise<unknown>) =>
    work.then(() => expect.unreachable(), findHoldfastError);

  async function holderOfLock(): Promise<unknown> {
    const [query = ""] = sent("select is_used_lock");
    return Object.values((await ask(query))[0] ?? {})[0];
  }

  async function stored(): Promise<object> {
    const [row] = await ask(
      "select price, (select count(*) from __drizzle_migrations) as n from prices",
    );
    const [price, recorded] = Object.values(row ?? {}).map(Number);
    return { price, recorded, holder: await holderOfLock() };
  }

  async function stopAtGate(files: readonly (readonly string[])[]) {
    await ask("do get_lock('gate', 0)");
    const done = apply(files);
    done.catch(() => {});
    await until(() => ground.double.log.some((text) => text.includes(GATE)), { what: "the gate" });
    return { done, open: () => ask("do release_lock('gate')") };
  }

  test("three instances on a new database apply each file once", async () => {
    await Promise.all([1, 2, 3].map(() => apply([PRICES, ["COMMIT;", "BEGIN;", TO_CENTS]])));
    expect(await stored()).toEqual({ price: 500, recorded: 2, holder: null });
  });

  test("empty parts and byte order marks do not stop a file", async () => {
    await apply(UNTIDY);
    expect(await stored()).toEqual({ price: 500, recorded: 5, holder: null });
  });

  test("the lock's session stays in use during a long statement, and a signal ends a wait", async () => {
    const holder = await stopAtGate([PRICES, [GATE, TO_CENTS]]);
    const before = sent("select is_used_lock").length;
    await until(() => sent("select is_used_lock").length > before + 1, { what: "two heartbeats" });
    const stop = new AbortController();
    ground.double.onArrival = () => stop.abort();
    onTestFinished(() => ground.double.onArrival = undefined);
    expect(await failureOf(apply([PRICES], stop.signal))).toMatchObject({ code: "ABORTED" });
    await holder.open();
    await holder.done;
    expect(await stored()).toEqual({ price: 500, recorded: 2, holder: null });
  });

  test("a holder that loses its lock stops, and another takes over", async () => {
    const files = [PRICES, [GATE, TO_CENTS]], holder = await stopAtGate(files);
    await ask(`kill ${String(await holderOfLock())}`);
    await holder.open();
    expect(await failureOf(holder.done)).toMatchObject({
      code: "AMBIGUOUS_WRITE",
      message: expect.stringContaining("lost its lock"),
    });
    await apply(files);
    expect(await stored()).toEqual({ price: 500, recorded: 2, holder: null });
  });

  test("an error says whether a part is committed", async () => {
    expect(await failureOf(apply([["select nothing"]]))).toMatchObject({ executed: "no" });
    expect(await failureOf(apply([PRICES, ["select nothing"]]))).toMatchObject({
      executed: "unknown",
    });
    expect(await holderOfLock()).toBeNull();
  });
});
