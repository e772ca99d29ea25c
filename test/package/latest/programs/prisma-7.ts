import { PrismaPg } from "@prisma/adapter-pg";
import { PrismaClient } from "@prisma/client";
import pg from "holdfast/pg";
import { tryRoutes } from "./routes.ts";

await tryRoutes((connectionString, holdfast) => {
  const pool = new pg.Pool({ connectionString, holdfast });
  const prisma = new PrismaClient({ adapter: new PrismaPg(pool) });
  return {
    readBackend: () => prisma.backend.findMany(),
    write: (text) => prisma.$transaction((tx) => tx.notes.create({ data: { text } })),
    find: (text) => prisma.notes.findMany({ where: { text } }),
    close: () => prisma.$disconnect().then(() => pool.end()),
  };
});
