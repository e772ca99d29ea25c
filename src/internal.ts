/**
 * The keys of the internal members of the public classes, as in `db[internal.current]()`. They are symbols, so that an
 * application may put any name of its own on a client, a session or a transaction. Two copies of the package share them.
 *
 * `isolatedDeclarations` takes such a member only with the tag for internal ones and the option `stripInternal`.
 *
 * @module
 */

// Of `Holdfast`.
export const isScopedByDefault: unique symbol = Symbol.for("holdfast.isScopedByDefault");
export const current: unique symbol = Symbol.for("holdfast.current");
export const options: unique symbol = Symbol.for("holdfast.options");
export const scoped: unique symbol = Symbol.for("holdfast.scoped");
export const sessionOfTools: unique symbol = Symbol.for("holdfast.sessionOfTools");
export const requestSession: unique symbol = Symbol.for("holdfast.requestSession");
export const checkHealth: unique symbol = Symbol.for("holdfast.checkHealth");

// Of `Session`.
export const parts: unique symbol = Symbol.for("holdfast.parts");
export const defaults: unique symbol = Symbol.for("holdfast.defaults");
export const queryReadOnly: unique symbol = Symbol.for("holdfast.queryReadOnly");
export const hasWritten: unique symbol = Symbol.for("holdfast.hasWritten");
export const withoutSignal: unique symbol = Symbol.for("holdfast.withoutSignal");
export const withDefaults: unique symbol = Symbol.for("holdfast.withDefaults");
export const bookmarkIfAvailable: unique symbol = Symbol.for("holdfast.bookmarkIfAvailable");
export const planOf: unique symbol = Symbol.for("holdfast.planOf");

// Of several classes.
export const statementOwner: unique symbol = Symbol.for("holdfast.statementOwner");
export const transferHost: unique symbol = Symbol.for("holdfast.transferHost");

// Of `ReservedConnection`.
export const begin: unique symbol = Symbol.for("holdfast.begin");
