/**
 * Builds `dashboard/` into a single HTML page. The page is committed as `adapters/apps/http/dashboard/page.ts`, so that the
 * package runs without a build. `node scripts/dashboard.ts --update` writes that file, and
 * `test/adapters/apps/http/dashboard/page.test.ts` checks that it is current.
 */

import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { ROOT } from "./step.ts";

const SOURCES = join(ROOT, "dashboard");
const PAGE_MODULE = join(ROOT, "adapters/apps/http/dashboard/page.ts");

/** The page, and a Content-Security-Policy that allows only the page's own script and style. */
export interface BuiltPage {
  readonly page: string;
  readonly policy: string;
}

async function bundle(file: string): Promise<string> {
  const { outputFiles: [output] } = await build({
    entryPoints: [join(SOURCES, file)],
    bundle: true,
    write: false,
    minify: true,
    format: "esm",
    // The browsers of 2024, which support popovers, `light-dark()` and subgrid.
    target: ["chrome123", "firefox125", "safari17.5"],
    // Calls of `h` are smaller than those of the automatic runtime, which would be bundled too.
    jsxFactory: "h",
    jsxFragment: "Fragment",
    inject: file.endsWith(".tsx") ? ["preact"] : [],
    absWorkingDir: ROOT,
    charset: "utf8",
    legalComments: "none",
    // Ignore the repository's tsconfig.json, which does not target browsers.
    tsconfigRaw: "{}",
    logLevel: "silent",
  });
  if (output === undefined) throw new Error(`esbuild produced no output for ${file}`);
  return output.text.trim();
}

/** The CSP hash of an inline script or style. `text` must match the element's content exactly. */
function hashOf(text: string): string {
  return `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
}

/** A comment with a package's copyright notice, which the MIT licence requires in every copy. */
function licenceOf(name: string): string {
  const [line] = /^Copyright .*$/m.exec(
    readFileSync(join(ROOT, "node_modules", name, "LICENSE"), "utf8"),
  ) ?? [];
  if (line === undefined) throw new Error(`${name} has no copyright line`);
  return `/*! ${name}: MIT License, ${line} */\n`;
}

/** Inlines the bundled style and script into `index.html`, and computes the policy. */
export async function buildPage(): Promise<BuiltPage> {
  const style = await bundle("style/page.css");
  const script = licenceOf("preact") + await bundle("main.tsx");
  for (const [what, text] of Object.entries({ style, script })) {
    if (new RegExp(`</${what}`, "i").test(text)) throw new Error(`The ${what} ends its own tag`);
  }
  const page = readFileSync(join(SOURCES, "index.html"), "utf8")
    .replace(/(<style>)[^]*?(<\/style>)/, (_, open, close) => `${open}${style}${close}`)
    .replace(
      /(<script type="module">)[^]*?(<\/script>)/,
      (_, open, close) => `${open}${script}${close}`,
    );
  const policy = [
    "default-src 'none'",
    `script-src ${hashOf(script)}`,
    `style-src ${hashOf(style)}`,
    "connect-src 'self'",
    // The page's icon is a data URL.
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join("; ");
  return { page, policy };
}

/** The source text of the generated `page.ts`. */
export async function moduleText(): Promise<string> {
  const { page, policy } = await buildPage();
  const literal = page.replaceAll(/[\\`]|\$\{/g, String.raw`\$&`);
  return `/**
 * The dashboard's page. Generated from \`dashboard/\` by \`node scripts/dashboard.ts --update\`. Do not edit.
 *
 * @module
 */

/** The page's \`Content-Security-Policy\`. */
export const PAGE_POLICY: string =
  ${JSON.stringify(policy)};

/** The whole page. It contains no data, and sends requests only to its own origin. */
export const PAGE: string = \`${literal}\`;
`;
}

/** Resolves to an error message if the committed page is out of date, otherwise to an empty string. */
export async function comparePage(): Promise<string> {
  return readFileSync(PAGE_MODULE, "utf8") === await moduleText()
    ? ""
    : "adapters/apps/http/dashboard/page.ts is out of date: run `node scripts/dashboard.ts --update`";
}

if (import.meta.main) {
  if (process.argv.includes("--update")) writeFileSync(PAGE_MODULE, await moduleText());
  else {
    const problem = await comparePage();
    if (problem !== "") {
      console.error(problem);
      process.exitCode = 1;
    }
  }
}
