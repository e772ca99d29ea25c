/**
 * Chooses the I/O scope of a session's calls, or of a task: the process, or in Workers a request.
 *
 * @module
 */

import { OTHER_REQUEST } from "../call/to-error.ts";
import { UsageError } from "../errors.ts";
import type { WaitUntil } from "../pool/state.ts";
import type { ClientState, IoScope, ScopeSource } from "./client-state.ts";
import { KnownRequests } from "./known-requests.ts";
import { ProcessScope } from "./process-scope.ts";
import { inOwnScope, type RequestScope } from "./request-scope.ts";
import { closeWhenUnreachable } from "./usage.ts";

/**
 * The source of the client's own calls.
 *
 * Where I/O outlives a request, everything that can make a call refers to it, and no timer or
 * connection refers to it for long. So the client can be closed when it is garbage-collected.
 */
export function sourceOfClient(client: ClientState): ScopeSource {
  if (!client.runtime.persistentIO) return new AnyRequest(client, new KnownRequests(client));
  const scope = new ProcessScope(client, undefined, client.scope);
  closeWhenUnreachable(client, scope);
  return scope;
}

/** The source of a session's calls. `isBound`: it refuses calls of another request than the given one. */
export function sourceOfSession(
  ofClient: ScopeSource,
  waitUntil: WaitUntil | undefined,
  /** The runtime's own execution context, of which a request has one. */
  context: object | undefined,
  isBound: boolean,
): ScopeSource {
  const { client } = ofClient;
  if (!(ofClient instanceof AnyRequest)) {
    return waitUntil === undefined
      ? ofClient
      : new ProcessScope(client, waitUntil, ofClient as ProcessScope); // `current()` would count as a call
  }
  const { requests } = ofClient;
  if (waitUntil === undefined) return new SessionRequests(client, requests);
  return new SessionRequests(client, requests, requests.open(waitUntil, context), isBound);
}

/** The scope that the running request has already, where I/O belongs to requests. */
export function scopeOfRequest(source: ScopeSource): RequestScope | undefined {
  return source instanceof AnyRequest ? source.find() : undefined;
}

/**
 * The scope of a task that its caller waits for (discover, failover, tick). It is closed when the
 * task is over.
 */
export async function inScope<T>(
  client: ClientState,
  task: (scope: IoScope) => Promise<T>,
): Promise<T> {
  client.suspension?.noteCall();
  return await (client.runtime.persistentIO ? task(client.scope) : inOwnScope(client, task));
}

/** As `inScope`, for probes that may use the credentials of their caller, which those of background tasks may not. */
export function inCallerScope<T>(
  client: ClientState,
  task: (scope: IoScope) => Promise<T>,
): Promise<T> {
  return inScope(
    client,
    (scope) => task(scope === client.scope ? new ProcessScope(client, undefined, scope) : scope),
  );
}

/** Each call runs in the scope of the request that makes it. */
class AnyRequest implements ScopeSource {
  readonly client: ClientState;
  readonly requests: KnownRequests;

  constructor(client: ClientState, requests: KnownRequests) {
    this.client = client;
    this.requests = requests;
  }

  find(): RequestScope | undefined {
    return this.requests.find();
  }

  current(): RequestScope {
    const scope = this.requests.open();
    scope.join(this);
    return scope;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** The same for a session, which mostly stays in one request and so remembers its scope. */
class SessionRequests extends AnyRequest {
  #last: RequestScope | undefined;
  readonly isBound: boolean;

  constructor(client: ClientState, requests: KnownRequests, first?: RequestScope, isBound = false) {
    super(client, requests);
    this.#last = first;
    this.isBound = isBound;
    first?.join(this);
  }

  override find(): RequestScope | undefined {
    return this.#last?.isCurrent ? this.#last : super.find();
  }

  override current(): RequestScope {
    const last = this.#last;
    if (!last || !this.isBound) {
      const isKnown = last?.isCurrent === true && this.client.runtime.here !== undefined;
      if (isKnown) return last;
      this.#last = super.current();
      return this.#last;
    }
    if (!last.isHere()) throw new UsageError(OTHER_REQUEST);
    return last;
  }

  override async close(): Promise<void> {
    await (this.isBound ? this.current() : this.find())?.leave(this);
  }
}
