/** holdfast reads a folder of migrations as the installed release of Drizzle does. */

import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readMigrationFiles } from "drizzle-orm/migrator";
import { npmVersion } from "drizzle-orm/version";
import { expect, test } from "vitest";
import { readMigrations } from "../../../../adapters/integrations/drizzle/migration-files.ts";
import { migrationsOf } from "./migrations.ts";

const isV1 = !npmVersion.startsWith("0.");

test("order, statements, hashes and times equal Drizzle's", async () => {
  using config = migrationsOf(["\uFEFFselect 'é😀';\r\n", "select 2", ""]);
  const at = (path: string): string => join(config.migrationsFolder, path);
  mkdirSync(at("empty"));
  writeFileSync(at("stray.sql"), "select 3");
  if (isV1) {
    for (const name of ["20261101000000_Two", "20251231235958_early", "0001_by_hand"]) {
      cpSync(at("20261101000000_one"), at(name), { recursive: true });
    }
  } else {
    const entries = ["stray", "0000_one"].map((tag, i) => ({
      tag,
      when: 9 - i,
      breakpoints: i > 0,
    }));
    writeFileSync(at("meta/_journal.json"), JSON.stringify({ entries }));
  }
  const expected = readMigrationFiles(config);
  expect(expected).toHaveLength(isV1 ? 4 : 2);
  expect(await readMigrations(config.migrationsFolder, isV1)).toStrictEqual(expected);
});

test("a folder of the other release and a missing folder are refused", async () => {
  using config = migrationsOf(["select 1"]);
  const folder = config.migrationsFolder;
  await expect(readMigrations(folder, !isV1)).rejects.toThrow("drizzle-kit");
  await expect(readMigrations(join(folder, "absent"), isV1)).rejects.toThrow("absent");
});
