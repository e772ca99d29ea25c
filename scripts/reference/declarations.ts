/**
 * Reads declarations and their doc comments from the TypeScript sources. The project has `isolatedDeclarations`, so every
 * public type is written out and a parser is enough.
 *
 * @module
 */

import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { type ESTree, parseSync } from "rolldown/utils";
import { ROOT } from "../step.ts";

/** A parsed source file. */
export interface Source {
  readonly file: string;
  readonly text: string;
  readonly program: ESTree.Program;
}

/** A doc comment. Its text keeps its paragraphs and lists; each tag's value is on one line. */
export interface Doc {
  readonly text: string;
  readonly tags: readonly { readonly name: string; readonly value: string }[];
  /** The code blocks that are whole programs, with their fences. The tests of the manual run them. */
  readonly examples: readonly string[];
}

/** A class, an interface, a type alias, or one overload of a function. */
export interface Declaration {
  readonly name: string;
  readonly source: Source;
  readonly node: ESTree.Node;
  readonly doc: Doc;
}

const CODE_BLOCK = /```[^]*?```/g;

const sources = new Map<string, Source>();

/** Parses a file once. A relative path begins at the project's root. */
export function sourceOf(path: string): Source {
  const file = resolve(ROOT, path);
  let source = sources.get(file);
  if (source === undefined) {
    const text = readFileSync(file, "utf8");
    sources.set(file, source = { file, text, program: parseSync(file, text).program });
  }
  return source;
}

/** The declarations that a name stands for in a file, through imports and re-exports. Empty for a global or a package's name. */
export function lookUp(source: Source, name: string): Declaration[] {
  const found = source.program.body.flatMap((statement): Declaration[] => {
    const node = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
    if (node && "id" in node && node.id && codeOf(source, node.id) === name) {
      return [{ name, source, node, doc: docOf(source, statement) }];
    }
    if (!("source" in statement) || !statement.source?.value.startsWith(".")) return [];
    const named = statement.type === "ExportAllDeclaration"
      ? statement
      : statement.specifiers.find(({ local }) => codeOf(source, local) === name);
    const there = named?.type === "ImportSpecifier" ? codeOf(source, named.imported) : name;
    return named !== undefined
      ? lookUp(sourceOf(join(dirname(source.file), statement.source.value)), there)
      : [];
  });
  return [...new Map(found.map((one) => [one.node, one])).values()];
}

/** The first declaration of a name that an entry of the package exports. Throws if there is none. */
export function exported(name: string, entry = "mod.ts"): Declaration {
  const [declaration] = lookUp(sourceOf(entry), name);
  if (declaration === undefined) throw new Error(`${entry} does not export ${name}`);
  return declaration;
}

/** The doc comment right before a node; empty if there is none. */
export function docOf({ text }: Source, { start }: { readonly start: number }): Doc {
  const before = text.slice(0, start).trimEnd().replace(/\|$/, "").trimEnd();
  if (!before.endsWith("*/")) return { text: "", tags: [], examples: [] };
  const comment = before.slice(before.lastIndexOf("/**") + 3, -2)
    .replaceAll(/^ *\* ?/gm, "");
  const [prose = "", ...tags] = comment.replaceAll(CODE_BLOCK, "").split(/\s@(?=[a-z]+\s)/);
  return {
    text: prose.trim(),
    examples: comment.match(CODE_BLOCK)?.filter((code) => code.includes('from "holdfast')) ?? [],
    tags: tags.map(oneLine).map((tag) => ({
      name: tag.replace(/ .*/, ""),
      value: tag.replace(/^\w+/, "").trim(),
    })),
  };
}

/** The value of a doc comment's tag; `undefined` if it has no such tag. */
export function tagOf({ tags }: Doc, name: string): string | undefined {
  return tags.find((tag) => tag.name === name)?.value;
}

/** The text with single spaces in place of line breaks. */
export function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, " ");
}

/** A range of the source on one line, without comments. */
export function codeOf({ text }: Source, { start, end }: Record<"start" | "end", number>): string {
  return oneLine(text.slice(start, end).replaceAll(/\/\*[^]*?\*\/|\/\/ .*/g, ""))
    .replaceAll(/([(<]) |,? ([)>])/g, "$1$2").replaceAll("; }", " }").replaceAll(
      /(?<=^|=> )\| |;$/g,
      "",
    )
    .trim();
}
