/**
 * The reference's text for one exported name.
 *
 * @module
 */

import type { ESTree } from "rolldown/utils";
import type { Item } from "./api-contents.ts";
import {
  codeOf,
  type Declaration,
  type Doc,
  docOf,
  exported,
  lookUp,
  type Source,
  tagOf,
} from "./declarations.ts";
import { anchorOf, defaultOf, prose, table } from "./markdown.ts";
import { constructorsOf, type Member, membersOf, ofHiddenBase } from "./members.ts";
import { optionGroups } from "./options.ts";

/** Returns the link to a declaration's entry, or `undefined` if no entry point exports it. */
export type LinkTo = (declaration: Declaration) => string | undefined;

/** The types whose members have headings, each with the variable by which the manual calls them. */
export const VARIABLES: ReadonlyMap<string, string> = new Map([
  ["Holdfast", "db"],
  ["Session", "session"],
  ["Transaction", "tx"],
  ["ReservedConnection", "connection"],
  ["Tokens", "db.tokens"],
  ["SqlTag", "sql"],
  ["AvailabilitySystemBuilder", "builder"],
  ["AvailabilitySystem", "system"],
]);

/** The types whose fields are in `docs/reference/options.md`, each with its heading there. */
const OPTION_HEADINGS: ReadonlyMap<ESTree.Node, string> = new Map(
  optionGroups().map(({ type, path }) => [exported(type).node, path || "Top level"]),
);

export class ApiEntry {
  readonly #linkTo: LinkTo;

  constructor(linkTo: LinkTo) {
    this.#linkTo = linkTo;
  }

  /** The paragraphs below the name's heading. */
  of({ declarations }: Item): string[] {
    // The implementation of an overloaded function cannot be called by its own signature.
    const isOverloaded = declarations.some(({ node }) => node.type === "TSDeclareFunction");
    return declarations
      .filter(({ node }) => !isOverloaded || node.type !== "FunctionDeclaration")
      // An interface that shares its name with a value describes that value's instances.
      .toSorted((a, b) => Number(isInterface(a)) - Number(isInterface(b)))
      .flatMap((one) => this.#declaration(one));
  }

  #declaration(declaration: Declaration): string[] {
    const { name, source, node, doc } = declaration;
    if (node.type === "FunctionDeclaration" || node.type === "TSDeclareFunction") {
      const head = codeOf(source, { start: node.start, end: node.body?.start ?? node.end });
      return this.#signature(source, head.replace(/^(?:async )?function\*? /, ""), doc);
    }
    if (node.type === "VariableDeclarator") {
      const code = codeOf(source, node.id.typeAnnotation ? node.id : node);
      return this.#signature(source, code, doc);
    }
    const description = [describe(doc), ...doc.examples];
    if (node.type === "TSModuleDeclaration") return [...description, namesIn(source, node)];
    const heading = OPTION_HEADINGS.get(node);
    if (heading !== undefined) {
      return [...description, `See [its options](../reference/options.md${anchorOf(heading)}).`];
    }
    const constructors = constructorsOf(source, node).flatMap((one) =>
      this.#signature(source, `new ${name}${one.code}`, one.doc)
    );
    const members = VARIABLES.has(name)
      ? this.#members(declaration)
      : this.#definition(declaration);
    return [...description, this.#parents(declaration), ...constructors, ...members];
  }

  /** Names the class that it extends, and the interfaces of other packages, whose members no table has. */
  #parents({ source, node }: Declaration): string {
    if (node.type === "TSInterfaceDeclaration") {
      const foreign = node.extends.filter((one) => membersOf(source, one).length === 0);
      return foreign.map((one) => `Extends ${this.#type(source, codeOf(source, one))}.`).join(" ");
    }
    if (node.type !== "ClassDeclaration" || !node.superClass) return "";
    if (ofHiddenBase(source, node).length > 0) return "";
    const [, code] = /\bsuper\(("[A-Z_]+")/.exec(codeOf(source, node)) ?? [];
    const parent = this.#type(source, codeOf(source, node.superClass));
    return `Extends ${parent}${code === undefined ? "" : `, with \`code: ${code}\``}.`;
  }

  #members({ name, source, node }: Declaration): string[] {
    return membersOf(source, node).flatMap((one, index, all) => [
      ...all[index - 1]?.name === one.name ? [] : [`#### ${VARIABLES.get(name)}.${one.name}`],
      ...this.#signature(one.source, `${one.name}${one.type ? ": " : ""}${one.code}`, one.doc),
    ]);
  }

  #signature(source: Source, code: string, doc: Doc): string[] {
    const notes = doc.tags.flatMap(({ name, value }) => {
      if (name === "param") return [value.replace(/^\w+/, "`$&`:")];
      if (name === "returns") return [`Returns ${value}`];
      return name === "throws" ? [`Throws ${value}`] : [];
    });
    const [, type = ""] = /[\w}]\??: (\w+Options)\b/.exec(code) ?? [];
    const options = lookUp(source, type).flatMap((found) => membersOf(found.source, found.node));
    if (options.length > 0) {
      notes.push(`Options: ${[...new Set(options.map(({ name }) => `\`${name}\``))].join(", ")}`);
    }
    const links = this.#linksIn(source, code);
    if (links.length > 0) notes.push(`Types: ${links.join(", ")}`);
    return [
      `\`${shortened(code).replace(" = NO_OPTIONS", " = {}")}\``,
      describe(doc),
      ...doc.examples,
      notes.map((note) => `- ${prose(note)}`).join("\n"),
    ];
  }

  #definition({ source, node }: Declaration): string[] {
    const members = membersOf(source, node);
    const alias = node.type === "TSTypeAliasDeclaration" ? node.typeAnnotation : undefined;
    if (alias?.type === "TSUnionType") return [this.#choices(source, alias)];
    // As in `(A | B) & { at: number }`.
    const unions = (alias?.type === "TSIntersectionType" ? alias.types : [])
      .map((part) => part.type === "TSParenthesizedType" ? part.typeAnnotation : part)
      .filter((part) => part.type === "TSUnionType");
    const isOtherName = alias?.type === "TSTypeReference" &&
      alias.typeArguments === null && this.#linksIn(source, codeOf(source, alias)).length > 0;
    if (alias !== undefined && (members.length === 0 || isOtherName)) {
      return [this.#type(source, codeOf(source, alias))];
    }
    return [
      ...unions.map((union) => `${this.#choices(source, union)}\n\nIn every case:`),
      members.length === 0 ? "" : this.#fields(members),
    ];
  }

  #choices(source: Source, { types }: ESTree.TSUnionType): string {
    if (types.every(({ type }) => type === "TSTypeLiteral")) {
      return types.map((one) =>
        `${describe(docOf(source, one))}\n\n${this.#fields(membersOf(source, one))}`
      ).join("\n\nOr:\n\n");
    }
    const choices = types.map((
      one,
    ) => [this.#type(source, codeOf(source, one)), describe(docOf(source, one))]);
    return choices.some(([, meaning]) => meaning !== "")
      ? table(["Value", "Meaning"], choices)
      : `One of ${choices.map(([type]) => type).join(", ")}.`;
  }

  #fields(members: readonly Member[]): string {
    const rows = members.map(({ name, isOptional, source, code, doc }) => [
      `\`${name}${isOptional ? "?" : ""}\``,
      this.#type(source, code),
      defaultOf(doc),
      describe(doc),
    ]);
    return table(["Field", "Type", "Default", "Description"], rows);
  }

  #type(source: Source, code: string): string {
    const [link, ...more] = this.#linksIn(source, code);
    const text = `\`${shortened(code)}\``;
    if (link === undefined) return text;
    return more.length === 0
      ? `[${text}${link.slice(link.indexOf("]"))}`
      : `${text} (${[link, ...more].join(", ")})`;
  }

  /** Links to the exported types that the code names. */
  #linksIn(source: Source, code: string): string[] {
    return [...new Set(code.match(/(?<![".\w]|^(?=\w+:))[A-Z]\w+/g))].flatMap((name) => {
      const [declaration] = lookUp(source, name);
      const link = declaration && this.#linkTo(declaration);
      return link === undefined ? [] : [`[${name}](${link})`];
    });
  }
}

function isInterface({ node }: Declaration): boolean {
  return node.type === "TSInterfaceDeclaration";
}

function describe(doc: Doc): string {
  const deprecated = tagOf(doc, "deprecated");
  const text = deprecated === undefined ? doc.text : `${doc.text} **Deprecated.** ${deprecated}`;
  return prose(text.trim());
}

/** The names that a namespace exports. An ambient one without `export` exports all that it declares. */
function namesIn(
  source: Source,
  { body }: ESTree.TSModuleDeclaration | ESTree.TSGlobalDeclaration,
): string {
  const names = (body?.body ?? []).flatMap((statement): ESTree.Node[] => {
    if (statement.type === "TSTypeAliasDeclaration") return [statement.id];
    return statement.type === "ExportNamedDeclaration"
      ? statement.specifiers.map((one) => one.exported)
      : [];
  });
  return `Members: ${names.map((name) => `\`${codeOf(source, name)}\``).join(", ")}.`;
}

function shortened(code: string): string {
  return code.replaceAll("readonly ", "").replaceAll("`", "'");
}
