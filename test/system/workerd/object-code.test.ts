/** A Worker's bundle holds the code of a Durable Object only if the Worker may run it. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, test } from "vitest";
import { bundle } from "./bundle.ts";

const folder = mkdtempSync(join(tmpdir(), "holdfast-objects-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** esbuild names each source in a comment before its code. */
const SOURCES = {
  coordinator: ["adapters/integrations/cloudflare/coordinator.ts", "src/sharing/rules/step.ts"],
  pool: ["src/pool/pool-proxy.ts", "src/pool/pool-proxy-client.ts"],
};

test.each([
  ["durableObject, watchdog", []],
  ["durableObject, coordinator", ["coordinator"]],
  ["pooled, poolObject", ["pool"]],
  // `holdfast.coordinator()` needs nothing else imported, and a bundler does not see whether a method is called.
  ["onCloudflare", ["coordinator"]],
  ["onCloudflare, pooled", ["coordinator", "pool"]],
])(
  "a Worker bundle that imports %s contains the Durable Object code %j",
  async (names, expected) => {
    const entry = join(folder, "worker.js");
    writeFileSync(
      entry,
      `export { connect } from "holdfast/postgres"; export { ${names} } from "holdfast/cloudflare";`,
    );
    const text = await bundle(pathToFileURL(entry));
    const held = Object.entries(SOURCES)
      .filter(([, files]) => files.some((file) => text.includes(`// ${file}\n`)));
    expect(held.map(([name]) => name)).toEqual(expected);
  },
);
