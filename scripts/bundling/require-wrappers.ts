/**
 * The entries that `require` reaches through a small CommonJS file. That file requires the entry by a name of the
 * manifest's `imports`, which resolves as other entries do, so the core is loaded once.
 *
 * @module
 */

/** For each entry its file in `dist/`, and the file's text. */
export const REQUIRE_WRAPPERS: Readonly<
  Record<string, { readonly file: string; readonly text: string }>
> = {
  // `require` returns the default export, as it does for postgres.js. Tools find the exports of CommonJS by reading its
  // text, so each is named.
  "./compat/postgres": {
    file: "commonjs/compat/postgres-function.cjs",
    text: `const all = require("#compat/postgres");
Object.defineProperty(exports, "__esModule", { value: true });
exports.default = all.default;
exports.PostgresError = all.PostgresError;
module.exports = Object.assign(exports.default, exports);
`,
  },
  // A required Drizzle sets its parsers on the CommonJS of Neon's driver, which the entry cannot import. The driver may be
  // missing, or an alias of this file.
  "./compat/neon": {
    file: "commonjs/compat/neon-required.cjs",
    text: `module.exports = require("#compat/neon");
try {
  module.exports.types[Symbol.for("holdfast.addNeonPackage")](require("@neondatabase/serverless"));
} catch {}
`,
  },
  // The entry extends the ES module of Neon's driver. A required Drizzle tests for the `Pool` of the driver's CommonJS,
  // and reads its parsers.
  "./compat/neon-serverless": {
    file: "commonjs/compat/neon-serverless-required.cjs",
    text: `const all = require("#compat/neon-serverless");
require("./neon-required.cjs");
const { Pool, types } = require("@neondatabase/serverless");
if (!(all.Pool.prototype instanceof Pool)) {
  const hasInstance = Pool[Symbol.hasInstance];
  Object.defineProperty(Pool, Symbol.hasInstance, {
    configurable: true,
    value(one) {
      return hasInstance.call(this, one) || (this === Pool && one instanceof all.Pool);
    },
  });
  const { setTypeParser } = all.types;
  all.types.setTypeParser = (...args) => {
    setTypeParser(...args);
    types.setTypeParser(...args);
  };
}
module.exports = all;
`,
  },
};
