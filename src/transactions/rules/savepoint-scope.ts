/**
 * Which savepoint a statement belongs to. Each savepoint's function gets a handle of its own, but it may also use an outer
 * one, and so may code that runs beside it.
 *
 * @module
 */

/** The transaction itself, or one savepoint in it. */
export interface Scope {
  /** Who asked for the savepoint; `undefined`: this is the transaction. */
  maker: Caller | undefined;
  state: "waiting" | "running" | "kept" | "undone";
  /** Whether its own handle was used. */
  isHandleUsed: boolean;
}

/** Who asked for a statement or a savepoint. */
export interface Caller {
  /** The scope of the handle that was used. */
  readonly handle: Scope;
  /** The scope whose function made the call. */
  readonly scope: Scope;
  /** Nothing shows that it was that function, except that it was running. */
  readonly isGuess: boolean;
}

/** The scope that a call counts for. A function that uses its own handle is not taken for the maker of unexplained calls. */
export function ownerOf({ handle, scope, isGuess }: Caller): Scope {
  return isGuess && scope.isHandleUsed ? handle : scope;
}

/** The scope of a call and those around it, from the inside. */
export function ownersOf(caller: Caller | undefined): Scope[] {
  const owners: Scope[] = [];
  for (let next = caller; next !== undefined; next = ownerOf(next).maker) {
    owners.push(ownerOf(next));
  }
  return owners;
}

/** Whether a call's effect is meant to be gone, because a savepoint around it was rolled back. */
export function isUndone(caller: Caller): boolean {
  return ownersOf(caller).some(({ state }) => state === "undone");
}

/**
 * Who makes a call through a handle.
 *
 * @param resumed whose code is running, because its function has just begun or has just got an answer
 * @param running the savepoints whose functions run, the newest last
 */
export function callerOf(
  given: Scope,
  resumed: Caller | undefined,
  running: readonly Scope[],
): Caller {
  const handle = nearestRunning(given);
  if (resumed !== undefined) {
    const scope = nearestRunning(resumed.scope);
    if (isInside(scope, handle)) return { handle, scope, isGuess: resumed.isGuess };
  }
  const inner = running.findLast((scope) => isInside(scope, handle));
  return { handle, scope: inner ?? handle, isGuess: true };
}

/** The handle of a savepoint that has ended stands for the scope around it. */
function nearestRunning(scope: Scope): Scope {
  let found = scope;
  while (found.state !== "running" && found.maker !== undefined) found = found.maker.scope;
  return found;
}

function isInside(scope: Scope, outer: Scope): boolean {
  for (let next: Scope | undefined = scope; next !== undefined; next = next.maker?.scope) {
    if (next === outer) return true;
  }
  return false;
}
