/** A text that is prepared can also be sent unprepared. In a transaction, a second Parse under its name would be fatal. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  postgres,
  type PostgresOptions,
} from "../../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../../support/cluster/mod.ts";

const UUID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11";

describe.skipIf(whyNoCluster() !== undefined)(
  "a prepared statement that is later sent unprepared",
  () => {
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0 });
    });
    afterAll(() => cluster?.stop());

    function client(options: PostgresOptions = {}) {
      const connector = postgres({ url: cluster.primary.url(), ...options });
      return createHoldfast({ endpoints: [{ id: "a", connector }], pool: { max: 1 } });
    }

    test.each([
      ["real", 0.5, 0.1, 0.1],
      ["uuid", UUID, UUID.toUpperCase(), UUID],
      ["date", "2026-01-02", "2026-01-03T00:00:00.000Z", new Date("2026-01-03")],
    ])(
      "succeeds for a %s value that a stale parameter type could alter",
      async (type, usual, other, read) => {
        await using db = client();
        const text = `select $1::${type} as value`;
        await db.transaction(async (tx) => {
          for (let round = 0; round < 3; round++) {
            for (let run = 0; run < 3; run++) await tx.query(text, [usual]);
            expect((await tx.query(text, [other])).rows).toEqual([{ value: read }]);
          }
          const { rows } = await tx.query("select statement from pg_prepared_statements");
          expect(rows.filter(({ statement }) => statement === text).length).toBeLessThanOrEqual(1);
        });
      },
    );

    test("succeeds in a call with prepare: false", async () => {
      await using db = client();
      const text = "select $1::int as call";
      for (let run = 0; run < 3; run++) await db.query(text, [run]);
      const { rows } = await db.transaction((tx) => tx.query(text, [7], { prepare: false }));
      expect(rows).toEqual([{ call: 7 }]);
    });

    test("succeeds on another client with prepare: false", async () => {
      await using first = client();
      await using second = client({ prepare: false });
      const text = "select $1::int as client";
      for (let run = 0; run < 3; run++) await first.query(text, [run]);
      await second.query(text, [7]);
      expect((await second.query("select name from pg_prepared_statements")).rows).toEqual([]);
      expect((await second.transaction((tx) => tx.query(text, [7]))).rows).toEqual([{ client: 7 }]);
    });
  },
);
