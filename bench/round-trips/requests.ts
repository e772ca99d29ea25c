/**
 * Requests whose statements start together, and how their round trips are counted.
 *
 * @module
 */

import type { SteppingProxy } from "../../test/support/stepping-proxy.ts";
import { type ClientName, CLIENTS, type CountedClient, type Tag } from "./clients.ts";

export const CREATE_TABLES = `
  create table items (id int primary key, name text);
  insert into items select id, 'item ' || id from generate_series(1, 100) id;
  create table visits (item int)`;

export type RequestName = "5 reads" | "50 reads" | "50 inserts" | "a transaction of 20 inserts";

export const REQUESTS: Readonly<
  Record<RequestName, (client: CountedClient) => PromiseLike<unknown>>
> = {
  "5 reads": ({ sql }) => Promise.all(reads(sql, 5)),
  "50 reads": ({ sql }) => Promise.all(reads(sql, 50)),
  "50 inserts": ({ sql }) => Promise.all(inserts(sql, 50)),
  "a transaction of 20 inserts": (client) => client.transaction((sql) => inserts(sql, 20)),
};

function reads(sql: Tag, length: number): PromiseLike<unknown>[] {
  return Array.from({ length }, (_, id) => sql`select name from items where id = ${id}`);
}

function inserts(sql: Tag, length: number): PromiseLike<unknown>[] {
  return Array.from({ length }, (_, id) => sql`insert into visits values (${id})`);
}

/** A request, and the size of the pool that serves it. */
export interface Case {
  readonly request: RequestName;
  readonly max: number;
}

/** The round trips of a new client's first request, and of its sixth. */
export interface RequestTrips {
  readonly first: number;
  readonly sixth: number;
}

/** Opens a client, counts six requests in a row, and ends it. `search` is appended to the URL. */
export async function countRequests(
  proxy: SteppingProxy,
  name: ClientName,
  { request, max }: Case,
  search: string = "",
): Promise<RequestTrips> {
  const client = CLIENTS[name](await proxy.newUrl() + search, max);
  const count = (): Promise<number> => proxy.count(() => REQUESTS[request](client));
  try {
    const first = await count();
    for (let number = 2; number < 6; number++) await count();
    return { first, sixth: await count() };
  } finally {
    await proxy.count(() => client.end());
  }
}
