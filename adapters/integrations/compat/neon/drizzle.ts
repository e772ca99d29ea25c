/**
 * The parsers under `drizzle-orm/neon-http`. Drizzle works with the `types` of Neon's own package, which this entry
 * cannot consult: it need not be installed, and CommonJS and ES modules each have their own copy.
 *
 * - Drizzle 0.x makes those leave dates as texts, for every tag of the process. It sets them when it takes a tag, and all
 *   that the tag sees of this is a read of `query`. So the call stack tells who reads it.
 * - Drizzle 1 passes parsers with a statement, which leave the same types as texts and ask Neon's package for the others.
 *
 * @module
 */

import { UsageError } from "../../../../mod.ts";
import type { HTTPQueryOptions } from "./types.ts";
import { customParser, types } from "./values.ts";

type Options = HTTPQueryOptions<boolean, boolean>;

/** `date`, `timestamp`, `timestamptz` and `interval`, their arrays, and `numeric[]`. */
const TEXT_TYPES = [1082, 1114, 1184, 1186, 1182, 1115, 1185, 1187, 1231];

/** Leaves room for a few functions of the application between Drizzle and the tag (our choice). */
const MAX_CALLERS = 8;

/** The part of V8's `CallSite` that Node, Deno, Bun and workerd have. */
interface Caller {
  getFunctionName(): string | null;
  isConstructor(): boolean;
}

let hasDrizzlesParsers = false;

/** Sets Drizzle's parsers when Drizzle 0.x takes the tag. It is a proxy, because test tools cannot mock a getter as a method. */
export function watchedForDrizzle<Tag extends object>(tag: Tag): Tag {
  return new Proxy<Tag>(tag, { get: readMember });
}

function readMember(tag: object, name: string | symbol, receiver: unknown): unknown {
  if (name === "query" && isDrizzle(callersOf(readMember) ?? [])) {
    for (const type of TEXT_TYPES) types.setTypeParser(type, String);
    hasDrizzlesParsers = true;
  }
  return Reflect.get(tag, name, receiver);
}

/** It goes by the names of methods, which minifiers keep. */
function isDrizzle(callers: readonly Caller[]): boolean {
  const [reader, outer] = callers.filter((one) => nameOf(one) !== "get"); // the trap of another proxy
  if (reader?.isConstructor() && outer && nameOf(outer) === "createSession") return true;
  // If the application has wrapped the tag, Drizzle shows only with its first statement.
  return !hasDrizzlesParsers && callers.some((one) => nameOf(one) === "queryWithCache");
}

function nameOf(caller: Caller): string | undefined {
  return caller.getFunctionName()?.split(".").at(-1);
}

/** `undefined` if the runtime does not show them. */
function callersOf(callee: (...given: never[]) => unknown): readonly Caller[] | undefined {
  const limit: unknown = Reflect.get(Error, "stackTraceLimit");
  const prepare: unknown = Reflect.get(Error, "prepareStackTrace");
  const trace: { stack?: unknown } = {};
  try {
    Reflect.set(Error, "stackTraceLimit", MAX_CALLERS);
    Reflect.set(Error, "prepareStackTrace", (_: unknown, callers: unknown) => callers);
    (Error as { captureStackTrace?(on: object, below: unknown): void })
      .captureStackTrace?.(trace, callee);
    return Array.isArray(trace.stack) ? trace.stack as Caller[] : undefined;
  } finally {
    Reflect.set(Error, "stackTraceLimit", limit);
    Reflect.set(Error, "prepareStackTrace", prepare);
  }
}

/**
 * The options of a call of `query()`. Under Drizzle 1 they get the parsers that the application has set on this entry.
 *
 * @param receiver the call's `this`. Drizzle detaches the method, and Prisma's adapter makes it one of its own
 */
export function queryOptions(receiver: unknown, own: Options | undefined): Options | undefined {
  if (typeof receiver === "function" || own?.fullResults !== true || !("arrayMode" in own)) {
    return own;
  }
  const { types: given } = own;
  if (given === undefined && !hasDrizzlesParsers && callersOf(Object) === undefined) {
    throw new UsageError(
      "holdfast/compat/neon cannot recognise drizzle-orm/neon-http in this runtime, so dates would be wrong. " +
        'Use drizzle(connect(url)) of "holdfast/drizzle" and "holdfast/neon"',
    );
  }
  if (given === undefined || receiver !== undefined) return own;
  const getTypeParser = (type: number, format?: unknown): unknown =>
    (TEXT_TYPES.includes(type) ? undefined : customParser(type)) ??
      given.getTypeParser(type, format);
  return { ...own, types: { getTypeParser } };
}
