/**
 * Encoding and decoding of everything that comes from outside this process: the stored state, and
 * messages.
 *
 * During a deployment two versions of the code share one state. Fields that the newer version added
 * are lost when the older one writes, so the newer one has to treat them as optional. A state that
 * the older version would misread (`v` above {@link SHARED_STATE_FORMAT}) is left alone.
 *
 * @module
 */

import type { Command, Report, Snapshot } from "../../model/shared-state.ts";
import { fromStored, toStored, withServers } from "./identity/server-codec.ts";
import { REPORT, SNAPSHOT, toCommand } from "./read-wire.ts";
import type { Cluster } from "./state.ts";
import { readBy, type Rule } from "./read-json.ts";
import { quietly } from "../../model/quietly.ts";

export function encodeCluster(cluster: Cluster): string {
  // Every release reads a missing flag as false.
  return JSON.stringify(toStored(cluster)).replaceAll(',"prober":false', "");
}

/**
 * The stored state; `undefined`: it is unusable, or newer code wrote it and this code would misread
 * it.
 */
export function decodeCluster(text: string): Cluster | undefined {
  return quietly(() => fromStored(JSON.parse(text)));
}

/** A process's report; `undefined`: it is invalid. */
export function readReport(value: unknown): Report | undefined {
  return readMessage(REPORT, value);
}

/** A store's answer; `undefined`: it is invalid. */
export function readSnapshot(value: unknown): Snapshot | undefined {
  return readMessage(SNAPSHOT, value);
}

/** An operator's command; `undefined`: it is invalid. */
export function readCommand(value: unknown): Command | undefined {
  return readMessage(toCommand, value);
}

function readMessage<T>(rule: Rule<T>, value: unknown): T | undefined {
  // An object that an RPC passed may throw when it is read.
  return quietly(() => withServers(readBy(rule, value), value));
}
