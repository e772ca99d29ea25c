/**
 * The state of one client: the sum of what each capability declares in its `state.ts`. Plain data,
 * except for the pools.
 *
 * @module
 */

import type { ConnectSlotsOf } from "../ports/connect-slots.ts";
import type { ExactlyOnceClient, ExactlyOnceScope } from "../exactly-once/state.ts";
import type { Settings } from "./settings.ts";
import type { ClientUse } from "../health/state.ts";
import type { Instance } from "../ports/instances.ts";
import type { CallHooks } from "../call/state.ts";
import type { Stats } from "./stats-types.ts";
import type { WaitUntil } from "../pool/state.ts";
import type { FailoverEndpoint } from "../failover/state.ts";
import type { ListeningUse } from "../listening/state.ts";
import type { OptionError } from "../errors.ts";
import type { SharingHooks } from "../sharing/state.ts";
import type { AlertingState } from "./alerts/state.ts";

/** The state of one endpoint. */
export type EndpointState = FailoverEndpoint;

/** All hooks of a client (`hooks.ts`). */
export type Hooks = SharingHooks;

export interface ClientState extends ExactlyOnceClient {
  readonly settings: Settings;
  readonly endpoints: Map<string, EndpointState>;
  readonly scope: IoScope;
  readonly capabilities: readonly Capability[];
  readonly hooks: Hooks;
  readonly alerting: AlertingState;
  closed: boolean;
  over: boolean;
  deferredError: (() => OptionError) | undefined;
  /** Set with the first call, which starts the background tasks. */
  usage: Usage | undefined;
  suspension: Suspension | undefined;
  /** The slots of its pools, where those belong to one Durable Object. Each request has its own. */
  readonly connectSlots: ConnectSlotsOf | undefined;
  /** Idle connections do not keep the process alive, whatever `pool.allowExitOnIdle` says. */
  unrefsIdle: boolean;
  /** Replaces the default of `pool.max`: `holdfast/pg` was given a larger `max`. */
  raisedPoolMax: number | undefined;
}

/** The owner of the I/O: the process, or in Workers a request. */
export interface IoScope extends ExactlyOnceScope {
  readonly client: ClientState;
  /** Only of a request: closes its connections once its calls have ended, and leaves later calls to a new scope. */
  retire?(timeoutMs: number): Promise<void>;
}

/** Where a session's calls get their I/O scope. */
export interface ScopeSource {
  readonly client: ClientState;
  /** It refuses the calls of all requests but one. */
  readonly isBound?: boolean;
  /** The scope of a call that is made now. Throws a `UsageError` if none can be made here. */
  current(): IoScope;
  /** Closes what was opened for this session alone. */
  close(): Promise<void>;
}

/** When the client was last used, apart from its calls, and the other clients of the process. */
export interface Usage extends ClientUse, ListeningUse {
  /** When the statistics or the state were last read; `-Infinity`: never. */
  watchedAt: number;
  /** Since when it has counted as replaced. A use after that shows that it was not. */
  replacedAt: number;
  /** `undefined`: the runtime does not know the other clients. */
  readonly instance: Instance | undefined;
}

/** Closes the connections of one client before its instance is suspended (`suspension.ts`). */
export interface Suspension {
  /** Called before the connections are closed, so that the holder of an idle connection can release it. */
  readonly onPause: Set<() => void>;
  /** Whether the pools keep no connection. */
  readonly isPaused: boolean;
  /** Whether no probe may begin. A call that outlasts its request's promise still needs them. */
  readonly stopsProbes: boolean;
  /**
   * From now on every call in a request of Vercel uses that request's `waitUntil`.
   *
   * @param idleMs how long the client has to be without a call before its connections are closed
   */
  attach(idleMs?: number | null): void;
  /** A call begins. `waitUntil`: that of its session. */
  noteCall(waitUntil?: WaitUntil): void;
  /** Counts background work, which may use a connection. */
  keep(work: Promise<unknown>): void;
  /** After the pause a request may still release a reserved connection: it waits until that is closed too. */
  awaitClosing(waitUntil: WaitUntil | undefined): void;
}

/**
 * A part that a client can be created without, so that a small application loads less. It takes part in calls by hooks,
 * and in the client's life by the other functions. `src/entries/all-capabilities.ts` has all capabilities.
 */
export interface Capability {
  /** Its part of a new client's state. Starts no timer. */
  state?(
    client: ClientState,
  ): Partial<Pick<ClientState, "alerting" | "sharedState" | "tokenTexts">>;
  /** Its part in each call. */
  callHooks?(client: ClientState): Partial<CallHooks>;
  /** Starts its background tasks, with the first call, and returns their hooks. */
  start?(client: ClientState): Partial<Hooks>;
  /** An endpoint was added after the client was created. */
  startForEndpoint?(client: ClientState, endpoint: EndpointState): void;
  /** Does what is due, where a scheduler calls `tick()`: before the endpoints are probed, and after it. */
  beforeProbes?(scope: IoScope): Promise<void>;
  afterProbes?(scope: IoScope): Promise<void>;
  /** When a tick has something to do again. */
  dueAt?(client: ClientState): number;
  /** Its statistics. */
  stats?(client: ClientState, now: number, core: Stats): Partial<Stats>;
  /** The client closes: timers end now. */
  closing?(client: ClientState): Promise<void> | void;
  /** Work that may still end within the close timeout; `undefined`: there is none. */
  unfinished?(client: ClientState): Promise<void> | undefined;
  /** The close timeout is over: cancels what has not ended. */
  cut?(client: ClientState): void;
}
