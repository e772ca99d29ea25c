/** The recipe for Aurora DSQL in `docs/hosts.md` relies on this, because DSQL has no savepoints. */

import { expect, test } from "vitest";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";

test.skipIf(whyNoCluster()).each([true, false])(
  "a transaction gets savepoints of holdfast's only with prepare: true (%s)",
  async (prepare) => {
    await using cluster = await startCluster({ replicas: 0, settings: { log_statement: "all" } });
    await cluster.primary.migrate("create table notes (id int, text text, details jsonb)");
    await using db = connect({ url: cluster.primary.url(), prepare });
    await db.transaction(async (tx) => {
      await tx.sql`insert into notes values (${1}, ${"first"})`;
      await tx.sql`update notes set text = ${"second"}, details = ${{ a: 1 }} where id = ${1}`;
      await tx.sql`select id from notes where text = ${"second"}`;
    });
    expect(/savepoint/i.test(cluster.primary.tail(10_000))).toBe(prepare);
  },
);
