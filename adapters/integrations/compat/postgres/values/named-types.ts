/**
 * The custom types that the option `types` gives by name. The driver only knows OIDs, and its connections serve other tags
 * too. So once a tag has looked the names up, the functions go among its own parsers and serializers.
 *
 * @module
 */

import type { Session } from "../../../../../mod.ts";
import type { RawRow } from "../../../../../src/model/result.ts";
import { writeArray } from "../../../../shared/postgres/types/arrays.ts";
import type { CustomType } from "../../../../shared/postgres/types/type-map.ts";
import { unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import { type Converters, ownFor } from "./converters.ts";
import { refusal } from "../errors.ts";
import type { CustomTypes, PostgresType } from "../types.ts";

/** A name without a schema is that of a type on the search path. */
const LOOKUP = `select wanted, t.oid, t.typarray, t.typdelim
  from pg_catalog.json_array_elements_text($1::pg_catalog.json) wanted
  join pg_catalog.pg_type t on t.typname = pg_catalog.regexp_replace(wanted, '^.*[.]', '')::pg_catalog.name
  join pg_catalog.pg_namespace n on n.oid = t.typnamespace
  where wanted = n.nspname || '.' || t.typname or wanted = t.typname and pg_catalog.pg_type_is_visible(t.oid)`;

interface Found {
  readonly type: number;
  readonly array: number;
  readonly delimiter: string;
}

/** A lookup, and how many calls have yet to go on after it. */
interface Lookup {
  readonly done: Promise<void>;
  waiting: number;
}

export function isTypeName(type: unknown): type is string {
  return typeof type === "string" && /\D/.test(type);
}

/** In untyped JavaScript, `from` may be a single type, and any member may be missing. */
export function namesIn({ to, from }: PostgresType): string[] {
  return [to, from].flat<unknown[]>().filter(isTypeName);
}

/** Those that the driver can apply. */
export function typesByOid(types: CustomTypes | undefined): Record<string, CustomType> {
  return Object.fromEntries(
    Object.entries(types ?? {}).filter(([, one]) => namesIn(one).length === 0),
  ) as Record<string, CustomType>; // without names, `to` and `from` are OIDs
}

export class NamedTypes {
  readonly #types: readonly PostgresType[];
  readonly #converters: Converters;
  readonly #limit: object;
  #found: ReadonlyMap<string, Found> | undefined;
  /** By the scope of the calls, because in Workers no request may wait for another. */
  readonly #lookups = new WeakMap<object, Lookup>();

  constructor(types: readonly PostgresType[], converters: Converters, limit: object) {
    this.#types = types;
    this.#converters = converters;
    this.#limit = limit;
  }

  get areKnown(): boolean {
    return this.#found !== undefined;
  }

  find(name: string): Found | undefined {
    return this.#found?.get(name);
  }

  /** A call that comes while others are about to go on waits too, so that it does not overtake them. */
  readonly lookUp = (session: Session): Promise<void> | undefined => {
    const { scope } = session["~parts"], running = this.#lookups.get(scope);
    if (this.#found && !running) return undefined;
    const lookup = running ?? { done: this.#ask(session), waiting: 0 };
    const leave = (): void => {
      if (--lookup.waiting === 0) this.#lookups.delete(scope);
    };
    this.#lookups.set(scope, lookup);
    lookup.waiting++;
    lookup.done.then(leave, leave);
    return lookup.done;
  };

  async #ask(session: Session): Promise<void> {
    const names = [...new Set(this.#types.flatMap(namesIn))];
    const { rows } = await session.query<RawRow>(LOOKUP, [JSON.stringify(names)], {
      ...this.#limit,
      raw: true,
    });
    const found = new Map(rows.map(([name, type, array, delimiter]) => [
      String(name),
      { type: Number(type), array: Number(array), delimiter: String(delimiter) },
    ]));
    const missing = names.filter((name) => !found.has(name));
    if (missing.length > 0) {
      throw refusal(
        "TYPE_NOT_FOUND",
        missing.length > 1
          ? `The types ${missing.join(", ")} do not exist`
          : `The type ${missing.join()} does not exist`,
        ": the option types takes a name as pg_type has it, with its schema unless that is on the search path",
      );
    }
    // The last of two for one type applies, and a function that the program has set stays.
    for (const one of this.#types.toReversed()) this.#register(one, found);
    this.#found = found;
  }

  #register({ to, from, parse, serialize }: PostgresType, found: ReadonlyMap<string, Found>): void {
    const { parsers, serializers } = this.#converters;
    const resolve = (one: unknown): Partial<Found> & { type: number } =>
      found.get(String(one)) ?? { type: Number(one) };
    const read = [from ?? []].flat().map(resolve);
    for (const { type } of read) if (parse && !ownFor(parsers, type)) parsers[type] = parse;
    if (typeof serialize !== "function") return;
    const write = (value: unknown): string => String(serialize(unwrapped(value)));
    for (const { type, array, delimiter } of to === undefined ? read : [resolve(to), ...read]) {
      if (ownFor(serializers, type)) continue;
      serializers[type] = write;
      if (!array || ownFor(serializers, array)) continue;
      serializers[array] = (list) =>
        Array.isArray(list) ? writeArray(list, write, delimiter) : list;
    }
  }
}
