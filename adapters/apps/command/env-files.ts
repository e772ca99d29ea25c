/**
 * Reads variables from `.env` files. `util.parseEnv` is not used: it is missing before Node 20.12, differs between
 * versions, and expands no `${NAME}`.
 *
 * @module
 */

import { readFileSync, statSync } from "node:fs";
import process from "node:process";
import { usageError } from "./exit-code.ts";

/** A variable's value. `source` says where it is from, and is absent if no file has the variable. */
export interface Variable {
  readonly value: string;
  readonly source?: string;
}

/** The later file wins, as in Next.js, Vite and Bun. */
const FILES = [".env", ".env.local"];
/** Wrangler's file of secrets, in which it expands no `$NAME`. */
export const DEV_VARS = ".dev.vars";
const MAX_FILE_BYTES = 1_000_000;
const MAX_REFERENCES = 100;
const ASSIGNMENT =
  /^[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*(?:=|: )[ \t]*(?:"([^"]*)"|'([^']*)'|`([^`]*)`|(.*))/gm;
const REFERENCE = /\\\$|\$\{(\w+)(?::?-([^${}]*))?\}|\$(\w+)/g;

/** The files of a folder. They change nothing in `process.env`, which takes precedence over them. */
export class EnvFiles {
  readonly #entries = new Map<string, { text: string; file: string; isLiteral: boolean }>();
  /** Why a file that exists was not read. */
  #unread: string | undefined;

  constructor(folder: string = ".", files: readonly string[] = FILES) {
    for (const file of files) {
      for (const match of this.#read(folder, file).matchAll(ASSIGNMENT)) {
        const [, name = "", double, single, back, bare = ""] = match;
        const text = double ?? single ?? back ?? bare.replace(/(?:^|\s)#.*/, "").trim();
        this.#entries.set(name, {
          text,
          file,
          isLiteral: single !== undefined || file === DEV_VARS,
        });
      }
    }
  }

  /** The variable, or `undefined` if it is unset or empty. Throws a usage error if the files leave its value in doubt. */
  get(name: string): Variable | undefined {
    const entry = this.#entries.get(name);
    const set = process.env[name] ?? "";
    if (set !== "") {
      if (entry === undefined) return { value: set };
      // Bun has loaded the files into the environment.
      return { value: set, source: set === entry.text ? entry.file : "the environment" };
    }
    if (this.#unread !== undefined) throw usageError(this.#unread);
    const value = this.#expand(name, { left: MAX_REFERENCES });
    return entry !== undefined && value ? { value, source: entry.file } : undefined;
  }

  /** The files' variables. A value whose references cannot be expanded is given as it is written. */
  all(): Record<string, string> {
    return Object.fromEntries([...this.#entries].map(([name, { text }]) => {
      try {
        return [name, this.#expand(name, { left: MAX_REFERENCES }) ?? text];
      } catch {
        return [name, text];
      }
    }));
  }

  #expand(name: string, references: { left: number }): string | undefined {
    const entry = this.#entries.get(name);
    if (entry === undefined || entry.isLiteral) return entry?.text;
    const refuse = (what: string): never => {
      throw usageError(`${name} in ${entry.file} refers to ${what}`);
    };
    return entry.text.replace(
      REFERENCE,
      (whole, braced?: string, fallback?: string, bare?: string) => {
        const other = braced ?? bare;
        if (other === undefined) return "$";
        if (references.left-- === 0) refuse(`itself, or to more than ${MAX_REFERENCES} variables`);
        const value = process.env[other] || this.#expand(other, references);
        // A `$` without braces may belong to a password.
        if (braced === undefined) return value ?? whole;
        return value || (fallback ?? value ?? refuse(`${other}, which is not set`));
      },
    );
  }

  #read(folder: string, file: string): string {
    try {
      const stats = statSync(`${folder}/${file}`, { throwIfNoEntry: false });
      // Python's virtual environment is often a folder of this name.
      if (stats === undefined || stats.isDirectory()) return "";
      if (stats.isFile() && stats.size <= MAX_FILE_BYTES) {
        const bytes = readFileSync(`${folder}/${file}`);
        // Windows PowerShell writes UTF-16. The decoder drops a byte order mark.
        const encoding = bytes[0] === 0xff ? "utf-16le" : bytes[0] === 0xfe ? "utf-16be" : "utf-8";
        return new TextDecoder(encoding).decode(bytes);
      }
      this.#unread = `${file} is not a regular file of at most 1 MB`;
    } catch (error) {
      const { code = "no permission" } = error as { readonly code?: string };
      this.#unread = `${file} cannot be read (${code})`;
    }
    return "";
  }
}
