/**
 * Faults of the network: the primary is cut off from its clients, from its replicas, or from everybody.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { ProxyBehaviour, TcpProxy } from "../../../support/cluster/mod.ts";
import { one, whole } from "../../simulation/faults.ts";
import type { Stage } from "../stage.ts";
import type { Fault } from "./fault.ts";

const CUTS: readonly ProxyBehaviour[] = [{ kind: "blackHole" }, { kind: "refuse" }];

/** It goes on receiving from nobody, and its replicas from it. */
export const cutFromClients: Fault = {
  name: "partition primary | clients",
  play: (stage, { front }) => cut(stage, [front]),
};

/** Its commits hang: there is no quorum. */
export const cutFromReplicas: Fault = {
  name: "partition primary | replicas",
  play: (stage, { back }) => cut(stage, [back]),
};

/** It lives, and nobody sees it. */
export const cutFromAll: Fault = {
  name: "partition primary | all",
  play: (stage, { front, back }) => cut(stage, [front, back]),
};

async function cut({ random }: Stage, proxies: readonly TcpProxy[]): Promise<void> {
  const behaviour = one(random, CUTS);
  for (const proxy of proxies) await proxy.behave(behaviour);
  await sleep(whole(random, 500, 6_000));
  for (const proxy of proxies) await proxy.behave({ kind: "pass" });
}
