/**
 * Parses the startup parameter `options`, a command line for the server (PostgreSQL manual, "options").
 *
 * @module
 */

/** A run-time setting. */
export type Setting = readonly [name: string, value: string];

const SETTING = /^(?:-c|--)([\w.-]+)=([^]*)$/;

/** The settings (`-c name=value`, `--name=value`) in their order, and the other arguments. */
export function readCommandLine(
  options: string,
): { readonly settings: readonly Setting[]; readonly others: readonly string[] } {
  // Whitespace separates arguments, and a backslash escapes the next character.
  const args = (options.match(/(?:[^\s\\]|\\[^])+/g) ?? [])
    .map((arg) => arg.replaceAll(/\\([^])/g, "$1"));
  const settings: Setting[] = [];
  const others: string[] = [];
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] ?? "";
    const [, name, value = ""] = SETTING.exec(arg === "-c" ? `-c${args[++at]}` : arg) ?? [];
    if (name === undefined) others.push(arg);
    // PostgreSQL reads a dash in a name as an underscore.
    else settings.push([name.replaceAll("-", "_"), value]);
  }
  return { settings, others };
}

/** Formats a setting as an argument of `options`. */
export function argumentOf([name, value]: Setting): string {
  return `-c ${name}=${value.replaceAll(/[\s\\]/g, "\\$&")}`;
}
