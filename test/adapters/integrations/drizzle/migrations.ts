/**
 * A folder with one migration, as the `drizzle-kit` of the release that is tried writes it.
 */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { npmVersion } from "drizzle-orm/version";

export function migrationsOf(
  statements: readonly string[],
  version: string = npmVersion,
): Disposable & { readonly migrationsFolder: string } {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-drizzle-"));
  const text = statements.join("\n--> statement-breakpoint\n");
  if (version.startsWith("0.")) {
    const entry = {
      idx: 0,
      version: "7",
      when: 1_700_000_000_000,
      tag: "0000_one",
      breakpoints: true,
    };
    mkdirSync(join(folder, "meta"));
    writeFileSync(join(folder, "meta/_journal.json"), JSON.stringify({ entries: [entry] }));
    writeFileSync(join(folder, "0000_one.sql"), text);
  } else {
    mkdirSync(join(folder, "20261101000000_one"));
    writeFileSync(join(folder, "20261101000000_one/migration.sql"), text);
  }
  return { migrationsFolder: folder, [Symbol.dispose]: () => rmSync(folder, { recursive: true }) };
}
