/**
 * The child process of `startPglite()`. It ends with its parent.
 *
 * @module
 */

import { createRequire } from "node:module";
import process from "node:process";

const [server, port] = [process.argv[2], Number(process.argv[3])];
// `prisma dev` ships PGlite 0.4.
const require = createRequire(
  server === "socket" ? import.meta.url : import.meta.resolve("@prisma/dev"),
);

process.on("disconnect", () => process.exit());
if (server !== "prisma dev") {
  const { PGlite } = require("@electric-sql/pglite");
  const { PGLiteSocketServer } = require("@electric-sql/pglite-socket");
  const db = await PGlite.create();
  await new PGLiteSocketServer({ db, port, host: "127.0.0.1", maxConnections: 50 }).start();
} else {
  const { startDBServer } = await import(import.meta.resolve("@prisma/dev/internal/db"));
  await startDBServer("database", {
    databasePort: port,
    pgliteDataDirPath: "memory://",
    databaseIdleTimeoutMillis: 0,
  });
}
process.send?.("listening");
