/**
 * The platform that runs the inspected servers, which determines the advice in the findings.
 *
 * @module
 */

/** The cluster manager or cloud provider that owns the servers' configuration and performs failovers. */
export interface DatabasePlatform {
  /** `hosted`: a cloud provider. `unnamed`: an unknown platform, inferred from `allow_alter_system = off`. */
  readonly kind: "patroni" | "cloudNativePg" | "hosted" | "unnamed";
  readonly name: string;
  /** The cluster's name in the platform's command-line tool. */
  readonly cluster: string;
}
