import pg from "holdfast/pg";
import knex from "knex";
import { type Backend, tryRoutes } from "./routes.ts";

await tryRoutes((connectionString, holdfast) => {
  const connection = { connectionString, holdfast };
  const builder = knex({ client: "pg", connection });
  builder.client.driver = pg;
  return {
    readBackend: () => builder<Backend>("backend").select(),
    write: (text) => builder.transaction((tx) => tx("notes").insert({ text })),
    find: (text) => builder("notes").where({ text }),
    close: () => builder.destroy(),
  };
});
