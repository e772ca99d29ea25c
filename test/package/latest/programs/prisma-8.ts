import { defineContract, postgres15, postgresDriver } from "@prisma/orm-postgres/contract-builder";
import postgres from "@prisma/orm-postgres/runtime";
import pg from "holdfast/pg";
import { tryRoutes } from "./routes.ts";

const contract = defineContract(
  { requiredCapabilities: [...postgres15, ...postgresDriver] },
  ({ field, model, type }) => ({
    models: {
      Backend: model("Backend", {
        fields: { id: field.column(type.Int()).id(), replica: field.column(type.Int()) },
      }).sql({ table: "backend" }),
      Note: model("Note", { fields: { text: field.column(type.String()).id() } }).sql({
        table: "notes",
      }),
    },
  }),
);

await tryRoutes((connectionString, holdfast) => {
  const pool = new pg.Pool({ connectionString, holdfast });
  const prisma = postgres({ contract, pg: pool });
  return {
    readBackend: () => prisma.orm.public.Backend.all(),
    write: (text) => prisma.transaction((tx) => tx.orm.public.Note.create({ text })),
    find: (text) => prisma.orm.public.Note.where({ text }).all(),
    close: () => prisma.close().then(() => pool.end()),
  };
});
