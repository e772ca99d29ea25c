import pg from "holdfast/pg";
import { DataSource, EntitySchema } from "typeorm";
import { type Backend, tryRoutes } from "./routes.ts";

const id = { type: Number, primary: true, generated: true } as const;
const backend = new EntitySchema<Backend>({
  name: "backend",
  columns: { id, replica: { type: Number } },
});
const notes = new EntitySchema<{ id: number; text: string }>({
  name: "notes",
  columns: { id, text: { type: String } },
});

await tryRoutes(async (url, holdfast) => {
  const source = new DataSource({
    type: "postgres",
    url,
    driver: pg,
    extra: { holdfast },
    entities: [backend, notes],
  });
  await source.initialize();
  return {
    readBackend: () => source.manager.find(backend),
    write: (text) => source.transaction((tx) => tx.insert(notes, { text })),
    find: (text) => source.manager.findBy(notes, { text }),
    close: () => source.destroy(),
  };
});
