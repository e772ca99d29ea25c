import assert from "node:assert/strict";
import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import postgres from "@prisma/orm-postgres/runtime";
import { Pool } from "holdfast/pg";
import { connect } from "holdfast/postgres";
import { ROUTES } from "./routes.ts";

const contract = defineContract(
  { requiredCapabilities: [...postgres15, ...postgresDriver] },
  ({ field, model, type }) => ({
    models: {
      Owned: model("Owned", { fields: { id: field.column(type.Int()).id() } }).sql({
        table: "owned",
      }),
    },
  }),
);

for (const urls of Object.values(ROUTES)) {
  for (const options of [{}, { cursor: { batchSize: 1 } }]) {
    await using db = connect(urls, {
      readPreference: "secondaryPreferred",
      requireTenant: "app.tenant",
    });
    // Fewer clients than tenants, so that each client serves several.
    const pool = new Pool(db, { max: 3 });
    const prisma = postgres({ contract, pg: pool, ...options });
    const { Owned } = prisma.orm.public;
    const withoutTenant = () => assert.rejects(async () => await Owned.all(), /tenant/);
    await withoutTenant();
    // All in one tick, and without prismaSessions().
    await Promise.all(
      Array.from({ length: 20 }, (_, n) => n + 1).map((id) =>
        db.withSession(async () => {
          const seen = await Promise.all([
            Owned.first({ id }),
            Owned.first({ id: id % 20 + 1 }),
            Owned.all(),
            prisma.transaction(async (tx) => await tx.orm.public.Owned.all()),
          ]);
          assert.deepEqual(seen, [{ id }, null, [{ id }], [{ id }]]);
        }, { settings: { "app.tenant": id } })
      ),
    );
    await withoutTenant();
    await pool.end();
  }
}
