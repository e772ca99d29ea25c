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

/** A class, an interface, a type alias, a constant, a namespace, or one overload of a function. */
export interface Declaration {
  readonly name: string;
  readonly source: Source;
  readonly node: ESTree.Node;
  readonly doc: Doc;
}

type Statement = ESTree.Program["body"][number];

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
    const own = declaredBy(source, statement).filter((one) => one.name === name);
    if (own.length > 0) return own;
    if (statement.type === "ExportDefaultDeclaration") {
      return name === "default" ? lookUp(source, codeOf(source, statement.declaration)) : [];
    }
    const target = targetOf(source, statement);
    if (target === undefined || !("source" in statement)) return [];
    if (statement.type === "ExportAllDeclaration") return lookUp(target, name);
    return statement.specifiers.flatMap((one) => {
      if (one.type !== "ImportSpecifier" && one.type !== "ExportSpecifier") return [];
      const [here, there] = one.type === "ImportSpecifier"
        ? [one.local, one.imported]
        : [one.exported, one.local];
      return codeOf(source, here) === name ? lookUp(target, codeOf(source, there)) : [];
    });
  });
  return [...new Map(found.map((one) => [one.node, one])).values()];
}

/** The names that a file exports, in its order, without those of an `export *` from a package. */
export function exportedNames(source: Source): string[] {
  const names = source.program.body.flatMap((statement) => {
    if (statement.type === "ExportDefaultDeclaration") return ["default"];
    if (statement.type === "ExportAllDeclaration") {
      const target = targetOf(source, statement);
      return target === undefined ? [] : exportedNames(target);
    }
    if (statement.type !== "ExportNamedDeclaration") return [];
    return [
      ...declaredBy(source, statement).map(({ name }) => name),
      ...statement.specifiers.map((one) => codeOf(source, one.exported)),
    ];
  });
  return [...new Set(names)];
}

function declaredBy(source: Source, statement: Statement): Declaration[] {
  const whole = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
  const nodes = whole?.type === "VariableDeclaration" ? whole.declarations : [whole];
  return nodes.flatMap((node) =>
    node && "id" in node && node.id?.type === "Identifier"
      ? [{ name: node.id.name, source, node, doc: docOf(source, statement) }]
      : []
  );
}

/** The project's file that an import or a re-export names. */
function targetOf(source: Source, statement: Statement): Source | undefined {
  if (!("source" in statement) || !statement.source?.value.startsWith(".")) return undefined;
  return sourceOf(join(dirname(source.file), statement.source.value));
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
  const [prose = "", ...tags] = comment.replaceAll(CODE_BLOCK, "").split(/\s@(?=[a-z]+(?:\s|$))/);
  return {
    text: prose.trim(),
    examples: comment.match(CODE_BLOCK)?.filter((code) => code.includes('from "holdfast')) ?? [],
    tags: tags.map(oneLine).map((tag) => ({
      name: tag.replace(/ .*/, ""),
      value: tag.replace(/^\w+/, "").trim(),
    })),
  };
}

/** The comment at the beginning of a file. */
export function moduleDocOf(source: Source): Doc {
  return docOf(source, { start: source.text.indexOf("*/") + 2 });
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
