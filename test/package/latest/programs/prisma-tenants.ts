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

// Without the extension nothing runs, also not in the context of a caller without a tenant.
const unextended = create(), text = crypto.randomUUID();
const calls = [
  () => unextended.owned.findUnique({ where: { id: 1 } }),
  () => unextended.$transaction([unextended.notes.create({ data: { text } })]),
  () =>
    unextended.$transaction([
      unextended.notes.count(),
      unextended.notes.create({ data: { text } }),
    ]),
  () =>
    unextended.$transaction([unextended.$executeRaw`insert into notes (text) values (${text})`]),
  () => unextended.$transaction((tx) => tx.notes.create({ data: { text } })),
];
for (const call of calls) {
  const refused = () => assert.rejects(async () => await call(), /prismaSessions/);
  await Promise.all(
    [1, 2].map((id) => db.withSession(refused, { settings: { "app.tenant": id } })),
  );
  await Promise.all([refused(), db.withSession(refused, { settings: { "app.tenant": 1 } })]);
}
assert.equal(await extended.notes.count({ where: { text } }), 0);

// A PrismaClient for each request, and one on a client that has no tenants.
await db.withSession(async () => {
  const ofRequest = create().$extends(prismaSessions(db));
  assert.deepEqual(await ofRequest.$transaction((tx) => tx.owned.findMany()), [{ id: 3 }]);
}, { settings: { "app.tenant": 3 } });
await using plain = open();
const withoutTenants = new PrismaClient({ adapter: new PrismaPg(new Pool(plain)) });
await plain.withSession(() => withoutTenants.$transaction([withoutTenants.notes.count()]), {
  settings: { application_name: "report" },
});
