/** The same program of each library over Neon's `Pool` and over its drop-in. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as driver from "@neondatabase/serverless";
import { describe, expect, onTestFinished, test } from "vitest";
import * as dropIn from "../../../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { failureOf } from "../statements.ts";
import { ground } from "./ground.ts";
import { type Entry, LIBRARIES, type Shop } from "./libraries.ts";

/** The driver's own types do not satisfy Kysely. */
const DRIVER: Entry = { Pool: driver.Pool as never, prismaAdapter: (factory) => factory };
const IDS = [1, 2, 3, 4, 5, 6];

describe.skipIf(whyNoCluster())(`holdfast/compat/neon-serverless ${whyNoCluster() ?? ""}`, () => {
  const place = ground();
  let databases = 0;

  describe.each(LIBRARIES)("under %s", (_, open) => {
    /** Runs `work` on a migrated database of its own, and adds the stored orders to its answer. */
    async function inShop<T>(entry: Entry, work: (shop: Shop) => Promise<T>) {
      const database = `shop${++databases}`, folder = mkdtempSync(join(tmpdir(), "holdfast-"));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      await place.cluster.createDatabase(database);
      const connectionString = place.double.options(undefined, undefined, database).url;
      const shop = await open(entry, connectionString);
      const migrated = [await shop.migrate(folder), await shop.migrate(folder)];
      const answer = await work(shop);
      await shop.end();
      const reader = new dropIn.Client(connectionString);
      await reader.connect();
      const { rows } = await reader.query("select id from orders order by id");
      await reader.end();
      return { migrated, answer, stored: rows.map(({ id }) => id) };
    }

    test("gives the driver's answers, and keeps overlapping transactions apart", async () => {
      async function program(shop: Shop): Promise<unknown> {
        const added = await shop.add(0);
        const duplicate = await failureOf(shop.add(0));
        const { code, kind, constraint, detail } = "code" in duplicate
          ? duplicate
          : duplicate.cause;
        let begun = 0;
        const ends = await Promise.allSettled(IDS.map((id) =>
          shop.order(id, async () => {
            begun++;
            await until(() => begun === IDS.length, { what: "all transactions are open" });
            if (id % 2 === 0) throw new Error("declined");
          })
        ));
        return {
          added,
          error: [duplicate.message, code, kind, constraint, detail],
          ends,
          list: await shop.list(),
        };
      }
      const expected = await inShop(DRIVER, program);
      expect(expected.stored).toEqual([0, 1, 3, 5]);
      expect(await inShop(dropIn, program)).toStrictEqual(expected);
      expect(place.double.requests).toBe(0);
    });

    test("fails no call in a restart, where the driver fails all", async () => {
      const { cluster: { primary }, double } = place;
      async function program(shop: Shop): Promise<number[]> {
        await primary.stop();
        await until(() => double.open === 0, { what: "the WebSockets are closed" });
        // The driver's pool has to hear of that, or a call fails with an unhandled error event.
        await failureOf(new driver.Client(place.connectionString).on("error", () => {}).connect());
        const retried = double.sockets + IDS.length + 3, succeeded: number[] = [];
        let isSettled = false;
        const calls = Promise.allSettled(IDS.map(async (id) => {
          await (id % 2 === 0 ? shop.add(id) : shop.order(id, () => Promise.resolve()));
          succeeded.push(id);
        })).then(() => isSettled = true);
        await until(() => isSettled || double.sockets > retried, {
          what: "the calls fail or wait",
        });
        await primary.start();
        await calls;
        return succeeded.sort((a, b) => a - b);
      }
      expect(await inShop(DRIVER, program)).toMatchObject({ answer: [], stored: [] });
      expect(await inShop(dropIn, program)).toMatchObject({ answer: IDS, stored: IDS });
    });
  });
});
