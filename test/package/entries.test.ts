/**
 * What an application takes in with each entry: whose modules, and how many bytes. The core and all that goes to the edge
 * bring nothing of Node's; only who asks for `holdfast/postgres` gets TCP.
 */

import { describe, expect, test } from "vitest";
import { entries } from "../../scripts/api.ts";
import { bundle, bundleOf, measureEntries, table } from "../../scripts/sizes.ts";
import { globalsOf } from "./globals.ts";

/** What is left to be imported. Every other entry: nothing. */
const IMPORTS: Readonly<Record<string, readonly string[]>> = {
  "./compat/neon": ["@neondatabase/serverless"],
  "./compat/neon-serverless": ["@neondatabase/serverless"],
  "./compat/planetscale": ["@planetscale/database"],
  "./compat/postgres": ["node:buffer", "node:module", "node:stream", "node:timers"],
  "./copy": ["node:buffer", "node:timers"],
  "./drizzle": [
    "drizzle-orm",
    "drizzle-orm/mysql-core",
    "drizzle-orm/mysql-proxy",
    "drizzle-orm/pg-core",
    "drizzle-orm/pg-proxy",
  ],
  "./hono": [
    "@hono/zod-openapi",
    "hono/cors",
    "hono/route",
    "hono/streaming",
  ],
  "./kysely": ["kysely"],
  "./neon": ["@neondatabase/serverless"],
  "./opentelemetry": ["@opentelemetry/api"],
  "./pg": [
    "node:buffer",
    "node:crypto",
    "node:module",
    "node:net",
    "node:os",
    "node:timers",
    "pg",
  ],
  "./postgres": ["node:buffer", "node:module", "node:timers"],
  "./postgres-js": ["node:buffer", "node:module", "postgres"],
};

describe("package entry points", () => {
  test.each(Object.keys(entries()))("%s has only its expected imports", async (name) => {
    const { imports, text } = await bundleOf(name);
    expect(imports).toEqual(IMPORTS[name] ?? []);
    // Globals that a runtime without Node does not have.
    if (!["./postgres", "./postgres-js", "./compat/postgres", "./pg"].includes(name)) {
      expect(await globalsOf(text, ["Buffer", "process", "require"])).toEqual([]);
    }
  });

  test.each(["./neon", "./compat/neon"])(
    "%s loads its driver only by dynamic import",
    async (name) => {
      const { text } = await bundleOf(name);
      expect(text).toMatch(/import\("@neondatabase\/serverless"\)/);
      expect(text).not.toMatch(/from\s*"@neondatabase\/serverless"/);
    },
  );
});

describe("an entry point's bundle size", () => {
  test("is measured for every entry point", async () => {
    const sizes = await measureEntries();
    console.log(table(sizes));
    expect(sizes.map(({ name }) => name)).toEqual(Object.keys(entries()));
  });

  test("includes only the code that is imported", async () => {
    const sql = await bundle('export { sql } from "./mod.ts";');
    const classify = await bundle('export { classify } from "./mod.ts";');
    const errors = await bundle('export { isHoldfastError } from "./mod.ts";');
    const small = await bundle('export { createHoldfast } from "./src/entries/core.ts";');
    const bytes = {
      sql: sql.bytes,
      classify: classify.bytes,
      errors: errors.bytes,
      core: small.bytes,
    };
    console.log("alone, in bytes:", bytes);
    const ofClient = "The balance function has to return";
    expect([sql, classify, errors, small].map(({ text }) => text.includes(ofClient)))
      .toEqual([false, false, false, true]);
    const usual = await bundle('export { connect } from "./adapters/connectors/postgres/mod.ts";');
    const ofCapabilities = [
      "a plain object of names and values",
      "stream() takes one",
      "Cannot listen on",
    ];
    const marks = [...ofCapabilities, "copyFrom() needs", "sql.insert was given"];
    expect(marks.filter((mark) => small.text.includes(mark))).toEqual([]);
    expect(marks.filter((mark) => usual.text.includes(mark))).toEqual(ofCapabilities);
  });
});
