/**
 * Runs `deno doc --lint` to check that every public name is documented and that no public type refers to a private
 * type. Undocumented members are accepted, because name and type explain most of them.
 *
 * @module
 */

import { readFileSync } from "node:fs";
import { run } from "./step.ts";

/** Matches one diagnostic: `error[rule]: message`, the location, and the source line. */
const DIAGNOSTIC: RegExp =
  /^error\[([\w-]+)\]: (.*)\n\s+--> (.*?):(\d+):(\d+)\n.*\n\s*\d+ \| (.*)$/gm;

/**
 * Whether the private type in a diagnostic is declared in `file` or imported by a relative path. Types from the entry
 * point `mod.ts` and from packages do not count, because they are documented there.
 */
function isInternalType(message: string, file: string): boolean {
  const [, name = ""] = /private type '(\w+)/.exec(message) ?? [];
  const text = readFileSync(file, "utf8");
  // A drop-in extends the driver's type of the same name.
  if (new RegExp(`^import [^;]*\\b${name} as [^;]* from "[^.]`, "m").test(text)) return false;
  const imports = [...text.matchAll(/^import ([^;]*) from "(\.[^"]+)";$/gm)]
    .filter(([, , from = ""]) => !from.endsWith("../mod.ts"));
  const [, ofPackage] = /^import (?:type )?\* as (\w+) from "[^.]/m.exec(text) ?? [];
  if (ofPackage !== undefined && new RegExp(`\\b${ofPackage}\\.${name}\\b`).test(text)) {
    return false;
  }
  return new RegExp(`^(?:export )?(?:type|interface|class) ${name}\\b`, "m").test(text) ||
    imports.some(([, names = ""]) => new RegExp(`\\b${name}\\b`).test(names));
}

/** Resolves to the relevant diagnostics, one per line, or to an empty string. */
export async function lintDocs(files: readonly string[]): Promise<string> {
  const result = await run("deno", ["doc", "--lint", "--quiet", ...files]);
  if (result.code === 0) return "";
  const found = [...`${result.stdout}${result.stderr}`.matchAll(DIAGNOSTIC)];
  if (found.length === 0) return `deno doc --lint failed:\n${result.stderr}`;
  return found
    .filter(([, , , file = ""]) => !file.includes("node_modules"))
    .filter(([, rule, message = "", file = ""]) => {
      return rule !== "private-type-ref" || isInternalType(message, file);
    })
    .filter(([, rule, , , , , source]) =>
      rule !== "missing-jsdoc" || /^export\b/.test(source ?? "")
    )
    .map(([, rule, , file, line, , source]) => `${file}:${line}: ${rule}: ${source?.trim()}`)
    .join("\n");
}
