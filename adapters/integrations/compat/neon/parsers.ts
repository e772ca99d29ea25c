/**
 * The parsers of results. They are those of Neon's package if it is installed, because libraries set theirs there:
 * Drizzle 0.x makes it leave dates as texts. The package is optional, so it is loaded with the first request. Its ES module
 * and its CommonJS each have their own parsers.
 *
 * @module
 */

import { UsageError } from "../../../../mod.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { DATE_TYPES, ELEMENT_TYPES, isJson } from "../../../shared/postgres/types/type-oids.ts";
import {
  DRIZZLE_TEXT_TYPES,
  PARSERS,
  type PgColumnParser,
} from "../../../shared/query-builders/pg-rows.ts";
import { builtinModule } from "../../../shared/runtimes/async-local.ts";
import type { CustomTypesConfig } from "./types.ts";

type Parser = (text: string) => unknown;

/** The export `types` of a copy of Neon's package. */
interface PackageTypes {
  getTypeParser(type: number): Parser;
  setTypeParser(type: number, parse: Parser): void;
}

/** Unlike holdfast, the driver leaves `"char"[]` and `name[]` texts. */
const DEFAULT_PARSERS: Readonly<Record<number, PgColumnParser>> = {
  ...PARSERS,
  1002: undefined,
  1003: undefined,
};

/** `01.03.2026` or `Sun Mar 01 …`, also in an array. The package reads these as `null`. */
const OTHER_DATE_STYLE = /(?:^|[{,"])(?:\d\d[/.-]|[A-Z][a-z]{2} )/;
const LARGE_INTEGER = /\d{16}/;
const COMMONJS_FILE = /[\\/]@neondatabase[\\/]serverless[\\/]index\.js$/;
const NUMERIC_ARRAY = 1231;

/** Those that were set through this entry. */
const ownParsers = new Map<number, Parser>();
const copies: PackageTypes[] = [];
let isImported = false;

/**
 * The parser that is set last applies, but Drizzle's cannot be seen before the import. Drizzle reads a tag's `query` right
 * after it has set them, so the parsers that are set between that read and the import replace Drizzle's.
 */
const setAfterDrizzle = new Set<number>();
let wasQueryRead = false;

/** Notes a read of `query`. It is a proxy, because test tools cannot mock a getter as a method. */
export function notingQuery<Tag extends object>(tag: Tag): Tag {
  return new Proxy(tag, {
    get(own, name, receiver): unknown {
      if (name === "query") wasQueryRead = true;
      return Reflect.get(own, name, receiver);
    },
  });
}

/** The parsers of all results. They are shared with Neon's package, if that is installed. */
export const types: CustomTypesConfig & {
  /** Replaces the parser of a type. */
  setTypeParser(type: number, parse: (text: string) => unknown): void;
  /** The OIDs of the types that programs usually parse themselves. */
  readonly builtins: Readonly<Record<keyof typeof BUILTINS, number>>;
} = {
  getTypeParser(type) {
    const own = ownParsers.get(type) ?? DEFAULT_PARSERS[type] ?? String;
    const ofDrizzle = copies.find(hasDrizzlesParsers);
    const copy = ofDrizzle ?? copies[0], element = ELEMENT_TYPES.get(type) ?? type;
    const parse = copy?.getTypeParser(type) ?? own;
    if (parse === own) return parse;
    // The package's default is `JSON.parse.bind(JSON)`, which rounds large integers.
    if (isJson(element) && copy?.getTypeParser(element).name === "bound parse") {
      return (text: string) => LARGE_INTEGER.test(text) ? own(text) : parse(text);
    }
    if (ofDrizzle || !DATE_TYPES.includes(element)) return parse;
    return (text: string) => OTHER_DATE_STYLE.test(text) ? own(text) : parse(text);
  },
  setTypeParser(type, parse) {
    if (!Number.isInteger(type) || typeof parse !== "function") {
      throw new UsageError(
        "setTypeParser() takes an OID and a function: setTypeParser(20, BigInt)",
      );
    }
    ownParsers.set(type, parse);
    if (wasQueryRead && !isImported) setAfterDrizzle.add(type);
    for (const copy of copies) copy.setTypeParser(type, parse);
  },
  get builtins() {
    return BUILTINS;
  },
  // For `require`, whose wrapper passes the package's CommonJS (`scripts/bundling/require-wrappers.ts`).
  [Symbol.for("holdfast.addNeonPackage")]: addPackage,
};

// deno-fmt-ignore
const BUILTINS = {
  BOOL: 16, BYTEA: 17, INT8: 20, INT2: 21, INT4: 23, TEXT: 25, JSON: 114, FLOAT4: 700, FLOAT8: 701, MONEY: 790, DATE: 1082,
  TIME: 1083, TIMESTAMP: 1114, TIMESTAMPTZ: 1184, INTERVAL: 1186, NUMERIC: 1700, UUID: 2950, JSONB: 3802,
};

/** Finds the copies of Neon's package. Returns a promise, which never rejects, only while the import is not done. */
export function findPackage(mayBeDrizzle: boolean): Promise<void> | undefined {
  if (!isImported) return importPackage();
  if (mayBeDrizzle && !copies.some(hasDrizzlesParsers)) addRequiredPackage();
  return undefined;
}

/** Each of the first requests has its own promise, because a Worker's request must not wait for that of another. */
async function importPackage(): Promise<void> {
  try {
    addPackage(await import("@neondatabase/serverless"));
  } catch {
    // Without the package, no library has set a parser on it.
  }
  addRequiredPackage();
  isImported = true;
  setAfterDrizzle.clear();
}

interface NodeModule {
  createRequire(path: string): { readonly cache: Record<string, { readonly exports: object }> };
}

/** For a program that imports holdfast and requires Drizzle. */
function addRequiredPackage(): void {
  quietly(() => {
    const cache = builtinModule<NodeModule>("node:module")?.createRequire?.("/").cache ?? {};
    for (const file of Object.keys(cache)) {
      if (COMMONJS_FILE.test(file)) addPackage(cache[file]?.exports ?? {});
    }
  });
}

function addPackage(exported: object): void {
  const copy = "types" in exported ? exported.types as PackageTypes : undefined;
  // If the package's name is an alias of this entry, it has no `arrayParser`, and libraries set their parsers here.
  if (copy === undefined || !("arrayParser" in copy) || copies.includes(copy)) return;
  const isDrizzles = hasDrizzlesParsers(copy);
  for (const [type, parse] of ownParsers) {
    const isReplaced = isDrizzles && DRIZZLE_TEXT_TYPES.has(type) && !setAfterDrizzle.has(type);
    if (!isReplaced) copy.setTypeParser(type, parse);
  }
  copies.push(copy);
}

/** Applications rarely set a parser for `numeric[]`, and the default one gives an array. */
function hasDrizzlesParsers(copy: PackageTypes): boolean {
  return quietly(() => copy.getTypeParser(NUMERIC_ARRAY)("{}")) === "{}";
}
