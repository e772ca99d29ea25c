/**
 * All faults, each as often as it is drawn.
 */

import { killCoordinator } from "./coordinator.ts";
import type { Fault } from "./fault.ts";
import { cutFromAll, cutFromClients, cutFromReplicas } from "./lines.ts";
import {
  freezePrimary,
  freezeReplica,
  killPrimary,
  killReplica,
  killTwo,
  restartPrimary,
  slowPrimary,
} from "./servers.ts";

export type { Fault } from "./fault.ts";

/** What a seed draws from; a kind that is there twice comes twice as often. */
export const FAULTS: readonly Fault[] = [
  killPrimary,
  killPrimary,
  freezePrimary,
  freezePrimary,
  restartPrimary,
  slowPrimary,
  killReplica,
  freezeReplica,
  killTwo,
  cutFromClients,
  cutFromReplicas,
  cutFromAll,
  cutFromAll,
  killCoordinator,
  killCoordinator,
];
