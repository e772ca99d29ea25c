/**
 * What a program runs over: a `pg.Pool`, or holdfast's own methods.
 *
 * @module
 */

import type { Characteristics, Tenant } from "../program.ts";
import type { Bound } from "./bind.ts";

/** The result of one statement, under the names of `pg`. */
export interface Answer {
  readonly command: string | null | undefined;
  readonly rowCount: number | null;
  /** Only MySQL has it. */
  readonly insertId?: unknown;
  readonly fields: readonly Readonly<Record<string, unknown>>[];
  readonly rows: readonly object[];
}

export interface Queryable {
  /** Resolves to one answer for each statement of the text. */
  query(bound: Bound): Promise<Answer[]>;
}

export interface Client extends Queryable {
  readonly processId: unknown;
  readonly isInTransaction: boolean;
  release(destroys: boolean): Promise<void>;
}

export interface Transaction extends Queryable {
  /** Runs each in a savepoint. Resolves when all have ended; `works` report their own errors. */
  savepoints(works: readonly ((savepoint: Savepoint) => Promise<void>)[]): Promise<void>;
}

export type Savepoint = (work: (tx: Transaction) => Promise<void>) => Promise<void>;

export interface Subject extends Queryable {
  /** For bursts. No statement leaves state there, so it does not matter which connection gets which. */
  readonly stateless: Queryable;
  /** The notifications and notices so far. */
  readonly heard: readonly string[];
  connect(): Promise<Client>;
  transaction(work: (tx: Transaction) => Promise<void>, options: Characteristics): Promise<void>;
  batch(statements: readonly Bound[], options: Characteristics): Promise<Answer[]>;
  /** The calls of `work` have the role and the settings. */
  as(tenant: Tenant, work: () => Promise<void>): Promise<void>;
  close(): Promise<void>;
}
