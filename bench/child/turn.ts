/**
 * What a turn in a child process gets from the parent.
 *
 * @module
 */

/** A server of the cluster. */
export interface ClusterServer {
  readonly id: string;
  readonly url: string;
  readonly role: "primary" | "replica";
}

/**
 * Reports the end of the warm-up, at which the parent acts, for example by killing a server. Resolves to the instant
 * at which the parent acted.
 */
export type ReportWarm = () => Promise<number>;
