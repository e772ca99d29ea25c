/** The warning for a transaction that is sent through `pool.query()`. */

import { expect, onTestFinished, test, vi } from "vitest";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground } from "./ground.ts";

const place = ground("create table notes (id int)");

test.skipIf(whyNoCluster())(
  "only a pool.query() that leaves a transaction open is warned of, and only once",
  async () => {
    const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
    onTestFinished(() => warn.mockRestore());
    const pool = place.pool({ max: 1 });
    await pool.query("begin; insert into notes values (1); commit");
    await pool.query("begin; select 1 / 0").catch(() => {});
    await pool.query("select 'begin'");
    for (const text of ["begin", "rollback"]) {
      const client = await pool.connect();
      await client.query(text).finally(() => client.release());
    }
    expect(warn).not.toHaveBeenCalled();

    for (
      const text of [
        "/* traced */ begin",
        "insert into notes values (2)",
        "rollback",
        "begin",
        "commit",
      ]
    ) await pool.query(text);
    expect(warn.mock.calls).toEqual([[expect.stringContaining("pool.connect()")]]);
    expect((await pool.query("table notes")).rows).toEqual([{ id: 1 }]);
    await pool.end();
  },
);
