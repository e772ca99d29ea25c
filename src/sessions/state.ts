/**
 * The parts of a client's state that sessions use.
 *
 * @module
 */

import type {
  FailoverClient,
  FailoverOperation,
  FailoverScope,
  FailoverSettings,
} from "../failover/state.ts";
import type { HoldfastError } from "../errors.ts";
import type { StatementOwner } from "../statement/tag/fragment.ts";
import type { RequestIdentity, SessionContext, TenantRefusal } from "./session-context.ts";
import type { ReplicationPosition } from "../model/replication-position.ts";

/** The settings for reading your own writes. */
export interface ReadYourWritesSettings {
  /** How long a session reads from the primary after a write, if the database reports no positions; 0: sessions do not follow their writes. */
  readonly pinAfterWriteMs: number;
  /** How long a replica may take to reach a bookmark. */
  readonly catchUpMs: number;
  /** The first one signs bookmarks, and all are accepted for checking (key rotation). Empty: bookmarks are not signed. */
  readonly bookmarkSecrets: readonly string[];
}

/** The settings for sessions, and those of the folders below. */
export interface BookmarkSettings extends FailoverSettings {
  readonly session: ReadYourWritesSettings;
  /** The names in `requireTenant`. `undefined`: the application has not said what a call outside a session may do. */
  readonly requiredSettings?: readonly string[] | undefined;
  /** Refuses a session that has no tenant, if `requireTenant` or its request needs one. */
  readonly tenantRefusal?: TenantRefusal | undefined;
}

/** The parts of a client that sessions use. */
export interface SessionClient extends FailoverClient {
  currentSession: SessionContext | undefined;
  /** How many calls wait for the microtask in which they start (`deferred-call.ts`). */
  deferredCalls: number;
  readonly settings: BookmarkSettings;
  readonly scope: SessionScope;
}

/** A session, a transaction or a reserved connection, as the owner of its statements. */
export interface SessionOwner extends StatementOwner<SessionClient> {
  /** Equal for a session with settings and all sessions inside it. */
  readonly outermost: object | undefined;
  /** Equal for a session `withoutTenant` and the tenants' sessions inside it. */
  readonly exemption: object | undefined;
  readonly request: RequestIdentity | undefined;
  /** Fails the open transaction for a statement that could not be built. Call it through `reportRefused`. */
  readonly onRefused: ((error: unknown) => void) | undefined;
  /** Of a transaction's handle. It corrects `executed` of such an error if it is rolled back for that. */
  readonly transaction: { noteUncommitted(error: HoldfastError): void } | undefined;
}

/** The owner of connections: the process, or one request in Workers. */
export interface SessionScope extends FailoverScope {
  readonly client: SessionClient;
  readonly pending: FailoverScope["pending"] & {
    /** The questions to the primary for its replication position. */
    readonly positionQueries: PositionQuestions;
  };
}

/** The parts of a call's state that sessions use. */
export interface SessionOperation extends FailoverOperation {
  readonly scope: SessionScope;
}

/** `unreachable`: the primary did not answer. `noPrimary`: none is known, or the server that answered is none. */
export type NoPosition = "unreachable" | "noPrimary";

/** The position; or `unsupported`, if the database reports none; or why no primary has reported it. */
export type PositionAnswer = ReplicationPosition | "unsupported" | NoPosition;

/** The running question and the next one. Sessions share them, where they may wait for the same promise. */
export interface PositionQuestions {
  underway: Promise<PositionAnswer> | undefined;
  next: Promise<PositionAnswer> | undefined;
}
