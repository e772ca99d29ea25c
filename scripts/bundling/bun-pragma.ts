/**
 * Marks the files as ready for Bun, which would otherwise transpile them at the import. Without its transpiler cache, as
 * in a new container, that takes a third of the time to the first row. Bun reads a marked file as Latin-1.
 *
 * @module
 */

import type { Plugin } from "rolldown";

export const BUN_PRAGMA: Plugin = {
  name: "Bun's pragma",
  outputOptions: (options) => ({ ...options, postBanner: "// @bun" }),
  generateBundle(_options, files) {
    for (const file of Object.values(files)) {
      if (file.type === "chunk") {
        const found = /[\u0080-\uffff].{0,40}/.exec(file.code)?.[0];
        if (found !== undefined) {
          this.error(`${file.fileName} is not ASCII. Use an escape in: ${found}`);
        }
      } else if (file.fileName.endsWith(".map")) {
        file.source = withEmptyContents(String(file.source));
      }
    }
  },
};

/** Bun reads the source map of a marked file, and warns unless `sourcesContent` has an entry for each source. */
function withEmptyContents(text: string): string {
  const map = JSON.parse(text) as { sources: string[] };
  return JSON.stringify({ ...map, sourcesContent: map.sources.map(() => null) });
}
