import assert from "node:assert/strict";
import { PrismaPg } from "@prisma/adapter-pg";
import { PrismaClient } from "@prisma/client";
import { Pool, prismaSessions } from "holdfast/pg";
import { open } from "./database.ts";

await using db = open({ readPreference: "primary" });
const create = () => new PrismaClient({ adapter: new PrismaPg(new Pool(db)) });
const extended = create().$extends(prismaSessions(db));
const original = create();
original.$extends(prismaSessions(db));

// All in one tick.
for (const prisma of [extended, original as unknown as typeof extended]) {
  await Promise.all(
    Array.from({ length: 20 }, (_, n) => n + 1).map((id) =>
      db.withSession(async () => {
        const seen = await Promise.all([
          prisma.owned.findUnique({ where: { id } }),
          prisma.owned.findUnique({ where: { id: id % 20 + 1 } }),
          prisma.$transaction([prisma.owned.count(), prisma.owned.findMany()]),
          prisma.$transaction((tx) => tx.owned.findUnique({ where: { id } })),
        ]);
        assert.deepEqual(seen, [{ id }, null, [1, [{ id }]], { id }]);
      }, { settings: { "app.tenant": id } })
    ),
  );
}
