/** What an application around a recipe consists of, and how it takes the recipe's code from the manual. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../../scripts/step.ts";
import { fileIn } from "../../docs/blocks.ts";
import { commandsIn } from "../../docs/shell.ts";

export interface Recipe {
  /** Installed in their newest releases. The first one's version is printed. */
  readonly packages: readonly string[];
  readonly files: Readonly<Record<string, string>>;
  /** The production build, which gets no database URLs. */
  readonly build?: string;
  /** The files that must compile under `strict`, unless the build checks them. */
  readonly typed?: string;
  /** Starts a server on `PORT`, whose page `/form` has the forms. Without `visits`, a program that must succeed. */
  readonly start: string;
  readonly visits?: readonly Visit[];
  /** The application knows only the primary, so every visitor sees every write. */
  readonly hasNoReplica?: boolean;
}

/** A visitor submits a form, and is redirected to the page `/`, which lists the users. */
export interface Visit {
  /** The form's id. */
  readonly form: string;
  /** The framework's script submits the form, once it has set `data-hydrated` on the body. */
  readonly hasJavaScript?: boolean;
  /** Further paths that list the users. */
  readonly alsoReads?: readonly string[];
}

const PAGE = "docs/frameworks.md";

/** A framework's row in the table of docs/frameworks.md. */
export function rowOf(framework: string): { readonly file: string; readonly line: string } {
  const [, , file, line] = readFileSync(join(ROOT, PAGE), "utf8").split("\n")
    .map((row) => row.split("|").map((cell) => cell.trim().replaceAll("`", "")))
    .find(([, name]) => name === framework) ?? [];
  assert.ok(file && line, `The manual has no row for ${framework}`);
  return { file, line };
}

/** The block of docs/frameworks.md that begins with this file's name. */
export function fileOf(name: string): string {
  return fileIn(PAGE, name);
}

/** The page's first piece of code that matches. */
export function codeOf(pattern: RegExp, page: string = PAGE): string {
  return commandsIn(page, pattern)[0];
}

/** The import statement that docs/frameworks.md gives for a module. */
export function importOf(module: string): string {
  return `${codeOf(new RegExp(`^import .* from "${module}"$`))};`;
}

/** The application's own queries, on the client in `module`. */
export function queriesOn(module: string): string {
  return `import { db } from "${module}";
    export const add = async (name: unknown) => void await db.query("insert into users values ($1)", [String(name)]);
    export const list = async () => "Users: " + (await db.query("table users")).rows.map((row) => row.name).join();`;
}

/** A form that is valid as HTML and as JSX. */
export function formOf(id: string, attributes: string, tag = "form"): string {
  return `<${tag} id="${id}" ${attributes}><input name="name" /><button>Add</button></${tag}>`;
}
