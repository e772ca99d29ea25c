/**
 * The limits of a connection pool, its environment, and the events that it reports.
 *
 * @module
 */

import type { ConnectSlots } from "../ports/connect-slots.ts";
import type { RampLimits } from "./rules/connect-ramp.ts";
import type { CloseReason, ConnectReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import type { Connection } from "../ports/connector.ts";
import type { Clock, Runtime } from "../ports/runtime.ts";
import type { PoolCounts } from "./pool-counts.ts";

/** The pool's limits. */
export interface PoolLimits extends RampLimits {
  /** The application set no `max`: `raiseDefaultPoolMax` may raise it. @default {false} */
  readonly isMaxDefault?: boolean;
  /** The most statements in one pipeline. @default {1}: no pipelining */
  readonly maxPipeline?: number;
  /** Whether writes are pipelined too. @default {false} */
  readonly pipelineWrites?: boolean;
  /** How long one connect may take. */
  readonly connectTimeoutMs: number;
  /** How long a connection may be idle before it is closed; 0: for ever. */
  readonly idleTimeoutMs: number;
  /** Whether the process may end while connections are idle. @default {false} */
  readonly allowExitOnIdle?: boolean;
  /**
   * The age at which a connection is closed at the latest, half of it at the earliest; 0: never.
   */
  readonly maxLifetimeMs: number;
  /** A connection that was idle for this long is validated before a caller gets it; 0: never. */
  readonly validateAfterIdleMs: number;
  /** Whether the platform freezes the process between requests, also during a login. @default {false} */
  readonly mayFreeze?: boolean;
  /** How long a validation may take. */
  readonly validateTimeoutMs: number;
}

/** The environment of a pool. */
export interface PoolEnvironment {
  readonly clock: Clock;
  /**
   * Whether connections may outlive the call they were opened for. Not over HTTP, which has none,
   * and not where sockets belong to a request: there the pool gives the same permits without
   * keeping any connection.
   */
  readonly keeps: boolean;
  /** Whether the sessions of HTTP connections may outlive their call. @default {false} */
  readonly keepsSessions?: boolean;
  readonly invocation?: Runtime["invocation"];
  readonly outsideRequest?: Runtime["outsideRequest"];
  readonly captureContext?: Runtime["captureContext"];
  /**
   * A uniform draw from [0, 1): pools of many processes do not replace their connections in step.
   */
  readonly offset: number;
  /** The counters to use. Absent: the pool has its own. */
  readonly counts?: PoolCounts;
  /** Where the platform limits pending connects. */
  readonly slots?: ConnectSlots | undefined;
}

/** What the pool reports to its owner. */
export interface PoolWatch {
  /** `askedAt`: when the connect began. */
  opened(connection: Connection, askedAt: number, because: ConnectReason): void;
  closed(because: CloseReason): void;
  /** Whether the next connection is to ask for the server's role with its login. */
  asksRole?(): boolean;
  /** Whether one connection stays open beyond the idle timeout, for health checks. */
  keepsOne?(): boolean;
  /** Whether the process is about to be suspended: connections are opened only for callers, and none is kept. */
  isPaused?(): boolean;
  /**
   * No new connection could be opened, and callers wait for the open ones. `giveUp` refuses those
   * callers: it is to be called if the open connections do not answer either.
   */
  refused?(failure: Failure, giveUp: () => void): void;
}
