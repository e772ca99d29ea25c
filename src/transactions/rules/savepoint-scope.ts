/**
 * Decides which savepoint a statement belongs to.
 *
 * `ROLLBACK TO SAVEPOINT` undoes every statement since the savepoint, whichever code sent it
 * (PostgreSQL manual). To notice that a rollback has undone the writes of unrelated code, holdfast
 * must know which statements came from the savepoint's callback.
 *
 * A handle is the object that statements are called on: `tx` and `inner` in `tx.savepoint((inner)
 * => …)`. The handle alone does not identify the savepoint, because both the callback and
 * concurrent code outside it may use `tx`. So `../savepoints.ts` also tracks which callback is
 * executing. Where that is not known, a call belongs to its handle's scope: a rollback that undoes
 * it then fails that scope, and no write is lost unnoticed.
 *
 * @module
 */

/** The transaction itself, or one savepoint in it. */
export interface Scope {
  /** The origin of the `savepoint()` call; `undefined`: this scope is the transaction. */
  maker: Caller | undefined;
  /** `waiting`: the callback has not started. `kept`: it has ended. `undone`: rolled back. */
  state: "waiting" | "running" | "kept" | "undone";
}

/** The origin of a statement or of a `savepoint()` call. */
export interface Caller {
  /** The scope whose handle the call was made on. */
  readonly handle: Scope;
  /** The scope that the call belongs to. */
  readonly scope: Scope;
}

/** The scope that a call belongs to and all enclosing scopes, innermost first. */
export function ownersOf(caller: Caller | undefined): Scope[] {
  const owners: Scope[] = [];
  for (let next = caller; next !== undefined; next = next.scope.maker) owners.push(next.scope);
  return owners;
}

/**
 * Whether a call belongs to a savepoint that was rolled back, so that the application expects its
 * writes to be undone.
 */
export function isUndone(caller: Caller): boolean {
  return ownersOf(caller).some(({ state }) => state === "undone");
}

/**
 * Finds the origin of a call: the executing callback if that lies within the handle's scope, and
 * otherwise the handle's scope.
 *
 * @param given the scope whose handle the call was made on
 * @param executing the scope whose callback made the call, if it is known
 */
export function callerOf(given: Scope, executing: Scope | undefined): Caller {
  const handle = nearestRunning(given);
  const scope = executing ? nearestRunning(executing) : handle;
  return { handle, scope: isInside(scope, handle) ? scope : handle };
}

/**
 * The scope itself while its callback runs; afterwards the nearest enclosing scope that still runs.
 */
function nearestRunning(scope: Scope): Scope {
  let found = scope;
  while (found.state !== "running" && found.maker) found = found.maker.scope;
  return found;
}

function isInside(scope: Scope, outer: Scope): boolean {
  for (let next: Scope | undefined = scope; next !== undefined; next = next.maker?.scope) {
    if (next === outer) return true;
  }
  return false;
}
