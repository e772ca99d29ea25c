/**
 * The responses from which the dashboard and the command learn what an operator's actions would do.
 *
 * @module
 */

/** The body of `GET /whoami`. */
export interface TokenIdentity {
  readonly name: string;
  readonly scopes: readonly string[];
  /** Present for a token with the `admin` scope. */
  readonly admin?: AdminAbilities;
}

/** What the admin routes can do in this process. */
export interface AdminAbilities {
  readonly canAdd: boolean;
  readonly canRemove: boolean;
  /** Whether an isolation applies to all processes that share the store. */
  readonly isolationReach: "all" | "process";
}

/** The body of `GET /failover`. */
export interface FailoverPreview {
  /** What has to be done first. With it there are no steps. */
  readonly obstacle?: string;
  /** The steps that holdfast would take, in order. */
  readonly steps: readonly string[];
  /** What may be lost, and what is left to do. */
  readonly risks: readonly string[];
  /** Whether it is a switchover, which loses no write. */
  readonly isLossless: boolean;
}
