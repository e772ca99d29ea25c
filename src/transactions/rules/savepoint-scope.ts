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
 * executing. Where it cannot, these rules guess.
 *
 * @module
 */

/** The transaction itself, or one savepoint in it. */
export interface Scope {
  /** The origin of the `savepoint()` call; `undefined`: this scope is the transaction. */
  maker: Caller | undefined;
  /** `waiting`: the callback has not started. `kept`: it has ended. `undone`: rolled back. */
  state: "waiting" | "running" | "kept" | "undone";
  /** Whether any call was made on this scope's handle. */
  isHandleUsed: boolean;
}

/** The origin of a statement or of a `savepoint()` call. */
export interface Caller {
  /** The scope whose handle the call was made on. */
  readonly handle: Scope;
  /** The scope whose callback made the call. */
  readonly scope: Scope;
  /** Whether `scope` was chosen only because its callback had started and not yet ended. */
  readonly isGuess: boolean;
}

/**
 * The scope that a call belongs to. A guess is dropped if the guessed callback uses its own handle:
 * a call on an outer handle then probably comes from other code.
 */
export function ownerOf({ handle, scope, isGuess }: Caller): Scope {
  return isGuess && scope.isHandleUsed ? handle : scope;
}

/** The scope that a call belongs to and all enclosing scopes, innermost first. */
export function ownersOf(caller: Caller | undefined): Scope[] {
  const owners: Scope[] = [];
  for (let next = caller; next !== undefined; next = ownerOf(next).maker) {
    owners.push(ownerOf(next));
  }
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
 * Finds the origin of a call. Unless the executing callback is known and lies within the handle's
 * scope, the guess is the newest running savepoint within that scope.
 *
 * @param given the scope whose handle the call was made on
 * @param resumed the executing callback, if it is known: from the asynchronous context, or because
 *   the callback has just started or just received a result
 * @param running the savepoints whose callbacks have started and not ended, the newest last
 */
export function callerOf(
  given: Scope,
  resumed: Caller | undefined,
  running: readonly Scope[],
): Caller {
  const handle = nearestRunning(given);
  if (resumed) {
    const scope = nearestRunning(resumed.scope);
    if (isInside(scope, handle)) return { handle, scope, isGuess: resumed.isGuess };
  }
  const inner = running.findLast((scope) => isInside(scope, handle));
  return { handle, scope: inner ?? handle, isGuess: true };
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
