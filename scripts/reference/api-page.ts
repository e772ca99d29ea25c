/**
 * The generated part of `docs/api.md`: the methods of the public classes, and every type that they take or return.
 *
 * @module
 */

import type { ESTree } from "rolldown/utils";
import {
  codeOf,
  type Declaration,
  type Doc,
  docOf,
  exported,
  lookUp,
  type Source,
  sourceOf,
} from "./declarations.ts";
import { defaultOf, prose, table } from "./markdown.ts";
import { type Member, membersOf } from "./members.ts";
import { optionGroups } from "./options.ts";
import { otherWays } from "./other-ways.ts";

/** The types with a section of their own: its title, and the variable by which the manual calls their methods. */
const CLASSES: ReadonlyMap<string, readonly [title: string, variable: string]> = new Map([
  ["Holdfast", ["Client", "db"]],
  ["Session", ["Session", "session"]],
  ["Transaction", ["Transaction", "tx"]],
  ["ReservedConnection", ["Reserved connection", "connection"]],
  ["Tokens", ["Token table", "db.tokens"]],
  ["SqlTag", ["The sql tag", "sql"]],
]);

type Exports = readonly [specifier: string, file: string, names: readonly string[]];

const FUNCTIONS: readonly Exports[] = [
  ["holdfast/postgres", "adapters/connectors/postgres/mod.ts", ["connect", "postgres"]],
  ["holdfast", "mod.ts", [
    "lazySql",
    "sessionPerRequest",
    "sessionMiddleware",
    "findHoldfastError",
    "isHoldfastError",
    "tokenTableSql",
  ]],
  ["holdfast/copy", "adapters/integrations/copy/mod.ts", ["copyFrom", "copyTo"]],
];

/** What the table of the other ways links to. */
const LESS_USED: readonly Exports[] = [
  ["holdfast", "mod.ts", ["createHoldfast", "createHoldfastOn", "AvailabilitySystemBuilder"]],
  ["holdfast/core", "src/entries/core.ts", ["createHoldfast"]],
  ["holdfast/cloudflare", "adapters/integrations/cloudflare/mod.ts", ["onCloudflare"]],
  ["holdfast/hono-middleware", "adapters/apps/http/middleware.ts", ["holdfastMiddleware"]],
  ["holdfast/postgres-js", "adapters/connectors/postgres-js/mod.ts", ["postgresJs"]],
  ["holdfast/remote", "adapters/connectors/remote/mod.ts", ["remote"]],
];

/** Types without a table of their members. An example shows what an application needs of them. */
const UNDESCRIBED: ReadonlySet<string> = new Set([
  "AvailabilitySystemBuilder",
  "CapabilityOf",
  "OnCloudflare",
  "RemoteConnector",
  "Runtime",
  "SessionEnv",
]);

/** Interfaces that adapters implement. An application only passes their values on, as these pages show. */
const ON_OTHER_PAGES: readonly (readonly [string, string])[] = [
  ["Connector", "connectors.md"],
  ["PostgresConnector", "connectors.md"],
  ["Store", "sharing.md"],
  ["Strategy", "replicas.md"],
];

export function apiPage(): string {
  return new ApiPage().text();
}

class ApiPage {
  /** The link to each type that is described on this page or on another one. */
  readonly #links = new Map<string, string>([
    ...ON_OTHER_PAGES,
    ...[...CLASSES].map(([name, [title]]) => [name, anchorOf(title)] as const),
    ...optionGroups().map(({ type, path }) =>
      [type, `options.md${anchorOf(path || "Top level")}`] as const
    ),
  ]);
  /** Types that were linked to and have no description yet. */
  readonly #pending: Declaration[] = [];

  text(): string {
    const errors = [...sourceOf("src/errors.ts").text.matchAll(/(?<=^export class )\w+/gm)].flat();
    // A type is described in the first section that refers to it, so these are generated first.
    const types = [
      ...this.#section("Results", ["Result"]),
      ...this.#section("Errors", ["HoldfastError", ...errors]),
      ...this.#section("Statistics", ["Stats"]),
      ...this.#section("Events", ["HoldfastEvent"]),
    ];
    const classes = [...CLASSES].flatMap(([name, [title, variable]]) =>
      this.#class(name, title, variable)
    );
    const functions = this.#functions("Functions", FUNCTIONS);
    const lessUsed = this.#functions("The other ways in detail", LESS_USED);
    for (const { source, code } of optionGroups().flatMap(({ options }) => options)) {
      this.#linksIn(source, code);
    }
    const presets = ["RetryPresets", "TimeoutPresets", "ExecutionPresets"];
    return [
      ...otherWays(),
      ...functions,
      ...classes,
      ...lessUsed,
      ...this.#section("Options and other types", presets),
      ...types,
    ].join("\n\n");
  }

  #functions(title: string, entries: readonly Exports[]): string[] {
    const parts = [`## ${title}`];
    for (const [specifier, file, names] of entries) {
      for (const name of names) {
        const all = lookUp(sourceOf(file), name);
        const heading = parts.includes(`### ${name}`) ? `${name} of ${specifier}` : name;
        parts.push(`### ${heading}`, `From \`${specifier}\`.`);
        // The last of several declarations is the implementation of the overloads.
        for (const { source, node, doc } of all.length > 1 ? all.slice(0, -1) : all) {
          parts.push(...this.#signature(source, headOf(source, node), doc));
        }
      }
    }
    return parts;
  }

  #class(name: string, title: string, variable: string): string[] {
    const { source, node, doc } = exported(name);
    const members = membersOf(source, node).flatMap((one, index, all) => [
      ...all[index - 1]?.name === one.name ? [] : [`### ${variable}.${one.name}`],
      ...this.#signature(one.source, `${one.name}${one.type ? ": " : ""}${one.code}`, one.doc),
    ]);
    return [`## ${title}`, `\`${name}\`: ${prose(doc.text)}`, ...members];
  }

  #signature(source: Source, code: string, { text, tags, examples }: Doc): string[] {
    const notes = tags.flatMap(({ name, value }) => {
      if (name === "param") return [value.replace(/^\w+/, "`$&`:")];
      if (name === "returns") return [`Returns ${value}`];
      return name === "throws" ? [`Throws ${value}`] : [];
    });
    const [, type = ""] = /\b\w+\??: (\w+Options)\b/.exec(code) ?? [];
    const options = lookUp(source, type).flatMap((found) => membersOf(found.source, found.node));
    if (options.length > 0) {
      notes.push(`Options: ${options.map(({ name }) => `\`${name}\``).join(", ")}`);
    }
    const links = this.#linksIn(source, code);
    if (links.length > 0) notes.push(`Types: ${links.join(", ")}`);
    const signature = shortened(code).replace(" = NO_OPTIONS", " = {}");
    return [
      `\`${signature}\``,
      prose(text),
      ...examples,
      notes.map((note) => `- ${prose(note)}`).join("\n"),
    ];
  }

  /** Describes the named types, and all others that were linked to and have no description yet. */
  #section(title: string, names: readonly string[]): string[] {
    this.#linksIn(sourceOf("mod.ts"), names.join(" "));
    const parts = [`## ${title}`];
    for (let next = this.#pending.shift(); next !== undefined; next = this.#pending.shift()) {
      parts.push(`### ${next.name}`, prose(next.doc.text), ...this.#definition(next));
    }
    return parts;
  }

  #definition({ source, node }: Declaration): string[] {
    const members = membersOf(source, node);
    const alias = node.type === "TSTypeAliasDeclaration" ? node.typeAnnotation : undefined;
    if (alias?.type === "TSUnionType") return [this.#choices(source, alias)];
    // As in `(A | B) & { at: number }`.
    const unions = (alias?.type === "TSIntersectionType" ? alias.types : [])
      .map((part) => part.type === "TSParenthesizedType" ? part.typeAnnotation : part)
      .filter((part) => part.type === "TSUnionType");
    if (alias !== undefined && members.length === 0) {
      return [this.#type(source, codeOf(source, alias))];
    }
    const [, code] = /\bsuper\(("[A-Z_]+")/.exec(codeOf(source, node)) ?? [];
    return [
      ...unions.map((union) => `${this.#choices(source, union)}\n\nIn every case:`),
      code === undefined ? "" : `A [HoldfastError](#holdfasterror) with \`code: ${code}\`.`,
      members.length === 0 ? "" : this.#fields(members),
    ];
  }

  #choices(source: Source, { types }: ESTree.TSUnionType): string {
    if (types.every(({ type }) => type === "TSTypeLiteral")) {
      return types.map((one) =>
        `${prose(docOf(source, one).text)}\n\n${this.#fields(membersOf(source, one))}`
      ).join("\n\nOr:\n\n");
    }
    const choices = types.map((
      one,
    ) => [this.#type(source, codeOf(source, one)), prose(docOf(source, one).text)]);
    return choices.some(([, meaning]) => meaning !== "")
      ? table(["Value", "Meaning"], choices)
      : `One of ${choices.map(([type]) => type).join(", ")}.`;
  }

  #fields(members: readonly Member[]): string {
    return table(["Field", "Type", "Default", "Description"], members.map((one) => this.#row(one)));
  }

  #row({ name, isOptional, source, code, doc }: Member): string[] {
    return [
      `\`${name}${isOptional ? "?" : ""}\``,
      this.#type(source, code),
      defaultOf(doc),
      prose(doc.text),
    ];
  }

  #type(source: Source, code: string): string {
    const [link, ...more] = this.#linksIn(source, code);
    const text = `\`${shortened(code)}\``;
    if (link === undefined) return text;
    return more.length === 0
      ? `[${text}${link.slice(link.indexOf("]"))}`
      : `${text} (${[link, ...more].join(", ")})`;
  }

  /** Links to the project's types that the code names. A new one is queued for its description. */
  #linksIn(source: Source, code: string): string[] {
    return [...new Set(code.match(/(?<!")\b[A-Z]\w+/g))].flatMap((name) => {
      const [declaration] = lookUp(source, name);
      if (declaration === undefined || UNDESCRIBED.has(name)) return [];
      if (!this.#links.has(name)) {
        this.#links.set(name, anchorOf(name));
        this.#pending.push(declaration);
      }
      return [`[${name}](${this.#links.get(name)})`];
    });
  }
}

/** A function or a class without its body. */
function headOf(source: Source, node: ESTree.Node): string {
  const body = node.type === "FunctionDeclaration" || node.type === "ClassDeclaration"
    ? node.body
    : undefined;
  return codeOf(source, { start: node.start, end: body?.start ?? node.end }).replace(
    /^(?:async )?function /,
    "",
  );
}

function shortened(code: string): string {
  return code.replaceAll("readonly ", "").replaceAll("`", "'");
}

/** The anchor that GitHub gives to a heading. */
function anchorOf(title: string): string {
  return `#${title.toLowerCase().replaceAll(".", "").replaceAll(" ", "-")}`;
}
