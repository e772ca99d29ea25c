/**
 * The tag, with the members that it has on a client, in a transaction and on a reserved connection.
 *
 * @module
 */

import { EMPTY, identifier, raw } from "../../../../src/statement/tag/compose.ts";
import { fragment, type SqlFragment, withRewrite } from "../../../../src/statement/tag/fragment.ts";
import { nodeModule } from "../../../shared/postgres/protocol/node-modules.ts";
import { JSONB } from "../../../shared/postgres/types/type-oids.ts";
import { Dynamic } from "./text/dynamic.ts";
import { refusal } from "./errors.ts";
import { templateOf } from "./text/fragments.ts";
import { arrayOf } from "./values/parameters.ts";
import type { Place } from "./place.ts";
import { createQuery } from "./statements/query.ts";
import { Typed } from "./values/typed.ts";
import type { ISql } from "./types.ts";

const origins = new WeakMap<object, string>();

export function tagOf(place: Place): ISql {
  const { toColumn, options: { types } } = place.config;
  function sql(first: unknown, ...rest: unknown[]): unknown {
    if (!Array.isArray(first) || !Array.isArray(Reflect.get(first, "raw"))) {
      return new Dynamic(first, rest, toColumn);
    }
    // The strings of a template are the same list each time that its line runs.
    if (!origins.has(first)) origins.set(first, String(new Error().stack).replace(/^.*\n.*/, ""));
    return createQuery(place, { text: templateOf(first, rest), origin: origins.get(first) });
  }
  const ofText = (text: SqlFragment, given?: unknown, options?: { simple?: boolean }): unknown => {
    const values = Array.isArray(given) ? given : [];
    const { simple: isSimple = values.length === 0 } = options ?? { ...given as object };
    return createQuery(place, { text, values, isSimple });
  };
  const typed = (value: unknown, type: Typed["type"]): Typed => new Typed(value, type);
  for (const [name, { to }] of Object.entries(types ?? {})) {
    Object.defineProperty(typed, name, { value: (value: unknown) => typed(value, to) });
  }
  const members = {
    unsafe: (text: unknown, ...more: [unknown?]) =>
      ofText(typeof text === "string" ? raw(text) : readWhenRun(() => String(text)), ...more),
    file: (path: string | URL, ...more: [unknown?]) =>
      ofText(readWhenRun(() => nodeModule("fs").readFileSync(path, "utf8")), ...more),
    identifier: (...parts: string[]) => {
      if (parts.length === 0) throw refusal("NO_PARTS", "sql.identifier needs at least one part");
      return new Dynamic(identifier(...parts), [], toColumn);
    },
    json: (value: unknown) => typed(value, JSONB),
    array: arrayOf,
    typed,
    types: typed,
    notify: async (channel: string, payload: unknown) =>
      await sql`select pg_notify(${channel}, ${String(payload)})`,
  };
  return Object.assign(sql, members) as never; // the types of rows are the caller's claim
}

/** An error of `read` is then the statement's rejection. */
function readWhenRun(read: () => string): SqlFragment {
  return fragment(["", ""], [withRewrite(EMPTY, () => raw(read()))]);
}
