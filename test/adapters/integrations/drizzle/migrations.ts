/**
 * Folders of migrations, as the `drizzle-kit` of the release that is tried writes them.
 */

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { npmVersion } from "drizzle-orm/version";

type Folder = Disposable & { readonly migrationsFolder: string };

/** A folder with one migration. */
export function migrationsOf(statements: readonly string[], version: string = npmVersion): Folder {
  return folderOf([statements], version);
}

/** Each file is given as its parts. */
export function folderOf(
  files: readonly (readonly string[])[],
  version: string = npmVersion,
): Folder {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-drizzle-"));
  const texts = files.map((parts) => parts.join("\n--> statement-breakpoint\n"));
  if (version.startsWith("0.")) {
    const entries = texts.map((text, idx) => {
      const tag = `000${idx}_one`;
      writeFileSync(join(folder, `${tag}.sql`), text);
      return { idx, version: "7", when: 1_700_000_000_000 + idx * 1_000, tag, breakpoints: true };
    });
    mkdirSync(join(folder, "meta"));
    writeFileSync(join(folder, "meta/_journal.json"), JSON.stringify({ entries }));
  } else {
    for (const [at, text] of texts.entries()) {
      mkdirSync(join(folder, `2026110100000${at}_one`));
      writeFileSync(join(folder, `2026110100000${at}_one/migration.sql`), text);
    }
  }
  return { migrationsFolder: folder, [Symbol.dispose]: () => rmSync(folder, { recursive: true }) };
}

/** A table with one price, which a migration that runs twice would multiply twice. */
export const PRICES: readonly string[] = [
  "create table prices (price int)",
  "insert into prices values (5)",
];
export const TO_CENTS = "update prices set price = price * 100";

/** The ways in which files have transaction control, for PostgreSQL. Each follows `PRICES`. */
export const WITH_COMMIT: Readonly<Record<string, readonly string[]>> = {
  "a concurrent index": [
    TO_CENTS,
    "COMMIT;",
    "create index concurrently by_price on prices (price)",
  ],
  "END": [
    TO_CENTS,
    "-- Outside the transaction\nEND;",
    "create index concurrently on prices (price)",
  ],
  "a new enum value": [
    "create type mood as enum ('calm')",
    "commit",
    "begin",
    "alter type mood add value 'glad'",
    "commit",
    "begin;",
    `${TO_CENTS} where 'glad'::mood is not null`,
  ],
  "BEGIN and COMMIT as parts": ["BEGIN;", TO_CENTS, "COMMIT;"],
};

/** The same with several statements in a part, which Neon's HTTP API refuses. */
export const WITH_COMMIT_IN_SCRIPT: Readonly<Record<string, readonly string[]>> = {
  "BEGIN and COMMIT in one part": [`BEGIN;\n${TO_CENTS};\nCOMMIT;`],
  "COMMIT; BEGIN;": [
    "create type mood as enum ('calm'); COMMIT; BEGIN;",
    `alter type mood add value 'glad'; COMMIT; BEGIN; ${TO_CENTS} where 'glad'::mood is not null;`,
  ],
  "a COMMIT that ends a part": [
    `${TO_CENTS}; COMMIT;`,
    "create index concurrently on prices (price)",
  ],
};

/** Files as editors and tools write them, for both dialects. */
export const UNTIDY: readonly (readonly string[])[] = [
  ["-- Custom SQL migration file, put your code below! --"],
  [""],
  [`\uFEFF-- Prices\r\n${PRICES[0]};\r\n`, " \r\n", `${PRICES[1]};\r\n`, "/* done */", ";"],
  ["\uFEFF"],
  [`\uFEFF${TO_CENTS};`, ""],
];
