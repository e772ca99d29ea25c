/**
 * What the workload needs of a driver, and the statements, which are the same for all.
 */

import type { Sighting } from "../history.ts";
import type { Contestant, Target } from "../ways.ts";

/** No unique index and no `on conflict`: a write that is sent twice is there twice. */
export const SCHEMA: readonly string[] = [
  "create table if not exists writes (key text not null)",
  "create index if not exists writes_key on writes (key)",
];
export const INSERT = "insert into writes (key) values ($1)";
export const SELECT =
  `select count(*) > 0 as found, pg_is_in_recovery() as "onReplica" from writes where key = $1`;
export const COUNT = "select key, count(*)::int as times from writes group by key";

/** The database as one request sees it. */
export interface Request {
  write(key: string): Promise<unknown>;
  read(key: string): Promise<Sighting | undefined>;
  bookmark(): Promise<string | undefined>;
}

/** Begins a request, with the bookmark of an earlier one. */
export type Application = (bookmark?: string) => Request;

/** What each driver's file exports as `connect`. `tell` takes a line for the timeline. */
export type Connect = (
  target: Target,
  tell: (text: string) => void,
  contestant: Contestant,
) => Application;

/** holdfast's default. */
export const DEADLINE_MS = 30_000;
/** A bare driver gives up a connection attempt this soon, so that a silent server costs it little. */
export const CONNECT_TIMEOUT_MS = 2_000;
