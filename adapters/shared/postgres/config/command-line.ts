/**
 * Reads the startup parameter `options`, which is a command line for the server, such as
 * `-c search_path=app` (PostgreSQL manual, "options").
 *
 * @module
 */

const SETTING = /^(?:-c|--)([\w.-]+)=([^]*)$/;

/** The settings in their order, and the arguments that are none. */
export interface CommandLine {
  readonly settings: readonly (readonly [name: string, value: string])[];
  readonly others: readonly string[];
}

export function readCommandLine(options: string): CommandLine {
  // Whitespace separates arguments, and a backslash escapes the next character.
  const args = (options.match(/(?:[^\s\\]|\\[^])+/g) ?? [])
    .map((arg) => arg.replaceAll(/\\([^])/g, "$1"));
  const settings: (readonly [string, string])[] = [];
  const others: string[] = [];
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] ?? "";
    const [, name, value = ""] = SETTING.exec(arg === "-c" ? `-c${args[++at]}` : arg) ?? [];
    // PostgreSQL reads a dash in a name as an underscore.
    if (name === undefined) others.push(arg);
    else settings.push([name.replaceAll("-", "_"), value]);
  }
  return { settings, others };
}
