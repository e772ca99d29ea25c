import { DataSource, EntitySchema } from "typeorm";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

interface User {
  id: number;
  firstName: string;
  age: number;
}

const User = new EntitySchema<User>({
  name: "User",
  columns: {
    id: { type: Number, primary: true, generated: true },
    firstName: { type: String },
    age: { type: Number },
  },
});

test.skipIf(isWithoutServers).each(POOLS)("TypeORM works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  // Its own way: it makes the pool, of the class that it is given.
  const Pool = function (): typeof pool {
    return pool;
  };
  const source = new DataSource({
    type: "postgres",
    driver: { Pool },
    entities: [User],
    synchronize: true,
  });
  await source.initialize();
  const users = source.getRepository(User);

  const timber = await users.save({ firstName: "Timber", age: 25 });
  expect(await users.findOneBy({ id: timber.id })).toEqual(timber);
  await source.transaction(async (manager) => {
    await manager.update(User, timber.id, { age: 26 });
    expect(await manager.findOneByOrFail(User, { id: timber.id })).toMatchObject({ age: 26 });
  });
  const { affected } = await users.increment({ firstName: "Timber" }, "age", 1);
  expect(affected).toBe(1);

  await readByReplica("SUM(", async () => {
    expect(await users.sum("age")).toBe(27);
  });
  await users.remove(timber);
  expect(await users.count()).toBe(0);
  await source.destroy();
});
