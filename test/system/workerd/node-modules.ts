/** Node's modules for CommonJS ones in a Worker, as wrangler bundles them. */

import { builtinModules } from "node:module";
import type { Plugin } from "esbuild";

/** A `require` of one of them becomes an import, which a Worker has. */
export const NODE_MODULES: Plugin = {
  name: "node-modules",
  setup(bundler) {
    const namespace = "of-node";
    const filter = new RegExp(`^(?:${builtinModules.join("|")})$`);
    bundler.onResolve({ filter }, ({ path }) => ({ path, namespace }));
    bundler.onLoad({ filter: /.*/, namespace }, ({ path }) => ({
      contents: `import all from "node:${path}"; module.exports = all;`,
    }));
  },
};
