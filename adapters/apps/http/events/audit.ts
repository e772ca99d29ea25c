/**
 * The types of audit records.
 *
 * @module
 */

/** An action that requires the scope `admin`. */
export type AdminAction =
  | "add"
  | "remove"
  | "isolate"
  | "release"
  | "drain"
  | "failover"
  | "failback";

/** The record of one successful or failed operator action. */
export interface AuditRecord {
  /** The caller's name. */
  readonly who: string;
  readonly action: AdminAction;
  /** The id of the affected endpoint. For a failover, this is the endpoint requested as the new primary. */
  readonly target?: string;
  readonly outcome: "done" | "failed";
  /** The error code, if the action failed. */
  readonly code?: string;
}
