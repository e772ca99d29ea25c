/**
 * What a module takes from its surroundings.
 *
 * @module
 */

import { transform } from "esbuild";

const MARK = "takenFromOutside";

/**
 * Which of these globals (`process`, `Math.random`) a module uses. esbuild replaces nothing but a global, so a word in a
 * message, a property and a variable of the module's own are none.
 */
export async function globalsOf(source: string, names: readonly string[]): Promise<string[]> {
  const define = Object.fromEntries(names.map((name, index) => [name, `${MARK}${index}`]));
  const { code } = await transform(source, { define, format: "esm" });
  return names.filter((_, index) => new RegExp(String.raw`\b${MARK}${index}\b`).test(code));
}
