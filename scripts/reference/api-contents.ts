/**
 * Assigns every exported name to one page of `docs/api/`. A declaration that several entry points export is described
 * once, and the others link to it.
 *
 * @module
 */

import { relative } from "node:path";
import type { ESTree } from "rolldown/utils";
import { entries } from "../api.ts";
import { ROOT } from "../step.ts";
import { type Declaration, exportedNames, lookUp, type Source, sourceOf } from "./declarations.ts";

/** An exported name, with its overloads, or with the type and the value that share it. */
export interface Item {
  readonly name: string;
  readonly declarations: readonly [Declaration, ...Declaration[]];
}

/** A page of the reference. */
export interface Page {
  /** The file's name in `docs/api/`. */
  readonly file: string;
  /** The entry point's name in an import. */
  readonly specifier: string;
  readonly source: Source;
  /** What the page has of an entry point with several pages; `undefined` for the first or only page. */
  readonly subject: string | undefined;
  readonly items: Item[];
  /** The names that it exports too, and that another page describes. */
  readonly reexported: Item[];
}

/** `holdfast` exports about 300 names, so those that are declared in these files have further pages. */
const SUBJECTS: readonly (readonly [subject: string, files: RegExp])[] = [
  ["errors", /^src\/(?:errors|model\/(?:error|outcome))\.ts/],
  [
    "monitoring",
    /^src\/(?:observability\/|ports\/(?:observer|trace)|.*(?:stats|event|pool-counts))/,
  ],
  ["options", /^src\/(?:options\/|call\/rules\/|routing\/|failover\/state)|cluster-rules/],
  [
    "adapters",
    /^src\/(?:ports\/|model\/(?:failure|replication|role-report|server-view|shared-state|topology))/,
  ],
];

/** These come first, so that they describe what they share with entry points that are used less. */
const FIRST = [".", "./postgres", "./neon", "./planetscale", "./cloudflare", "./hono-middleware"];

/** All pages, in the order of the index. */
export function apiContents(): Page[] {
  const described = new Set<ESTree.Node>();
  const files = entries();
  return [...new Set([...FIRST, ...Object.keys(files)])].flatMap((entry) => {
    const source = sourceOf(files[entry] ?? entry);
    const specifier = `holdfast${entry.slice(1)}`;
    const newPage = (subject?: string): Page => {
      const name = entry === "." ? "holdfast" : entry.slice(2).replace("/", "-");
      const file = `${name}${subject === undefined ? "" : `-${subject}`}.md`;
      return { file, specifier, source, subject, items: [], reexported: [] };
    };
    const main = newPage();
    const further = entry === "." ? SUBJECTS.map(([subject]) => newPage(subject)) : [];
    for (const name of exportedNames(source).sort((a, b) => a.localeCompare(b, "en"))) {
      const [first, ...more] = lookUp(source, name);
      if (first === undefined) throw new Error(`${specifier}: no declaration of ${name} was found`);
      const item: Item = { name, declarations: [first, ...more] };
      if (described.has(first.node)) main.reexported.push(item);
      else (further.find(({ subject }) => subject === subjectOf(first)) ?? main).items.push(item);
      described.add(first.node);
    }
    return [main, ...further];
  });
}

function subjectOf({ source }: Declaration): string | undefined {
  return SUBJECTS.find(([, files]) => files.test(relative(ROOT, source.file)))?.[0];
}
