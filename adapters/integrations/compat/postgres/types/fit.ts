/**
 * Lets a tag be passed where a library asks for a tag of postgres.js 3 or 4. No single type can be both: their results
 * have private brands, and `array` is a function in 3 and `never` in 4.
 *
 * So each tag is an intersection of its members and one of these interfaces. TypeScript accepts an intersection if one
 * side fits by itself, and by itself each member here is `never`, which fits anything. When a member is read, `this` is
 * the whole intersection. Then it is `unknown` here, which leaves the type of the other side.
 *
 * @module
 */

/** Marks the side that has the members. */
export interface Whole {
  /** Exists only in the types. */
  readonly "~whole"?: undefined;
}

/** @ignore */
export type Fit<Self> = "~whole" extends keyof Self ? unknown : never;

/** @ignore */
export interface FitsISql {
  // oxlint-disable-next-line typescript/no-explicit-any -- it has to fit each signature
  (this: never, ...given: any[]): never;
  readonly unsafe: Fit<this>;
  readonly file: Fit<this>;
  readonly identifier: Fit<this>;
  readonly batch: Fit<this>;
  readonly json: Fit<this>;
  readonly array: Fit<this>;
  readonly typed: Fit<this>;
  readonly types: Fit<this>;
  readonly notify: Fit<this>;
}

/** @ignore */
export interface FitsSql extends FitsISql {
  readonly begin: Fit<this>;
  readonly reserve: Fit<this>;
  readonly listen: Fit<this>;
  readonly subscribe: Fit<this>;
  readonly largeObject: Fit<this>;
  readonly end: Fit<this>;
  readonly close: Fit<this>;
  readonly parameters: Fit<this>;
  readonly options: Fit<this>;
  readonly stats: Fit<this>;
  readonly CLOSE: Fit<this>;
  readonly END: Fit<this>;
  readonly PostgresError: Fit<this>;
  // Not `Fit`: in a `lib` without these symbols it would be circular.
  [Symbol.asyncDispose](): Promise<void>;
}

/** @ignore */
export interface FitsTransactionSql extends FitsSql {
  readonly savepoint: Fit<this>;
  readonly prepare: Fit<this>;
  readonly rollback: Fit<this>;
  readonly cancel: Fit<this>;
}

/** @ignore */
export interface FitsReservedSql extends FitsSql {
  readonly release: Fit<this>;
  readonly cancel: Fit<this>;
  [Symbol.dispose](): void;
}
