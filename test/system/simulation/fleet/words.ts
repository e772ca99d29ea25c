/**
 * What an isolate has to say of its endpoints.
 */

import type { EndpointReport } from "../../../../src/model/shared-state.ts";
import type { Own } from "./isolate.ts";
import type { World } from "./world.ts";

/** How a trial ended that was made for all. */
export interface TrialResult {
  readonly index: number;
  readonly token: number;
  readonly passed: boolean;
}

/** Who had an answer within this time uses the endpoint (`EndpointReport.saw`). */
const USED_MS = 60_000;

interface Moment {
  readonly now: number;
  readonly result: TrialResult | undefined;
}

export function wordsOf(
  { truth }: World,
  owns: readonly Own[],
  { now, result }: Moment,
): EndpointReport[] {
  return truth.targets.map(({ id, index, role }) => {
    const own = owns[index];
    const trial = result?.index === index
      ? { trial: { token: result.token, passed: result.passed } }
      : {};
    if (own === undefined) return { id, ...trial };
    const { circuit, answeredAt, failedAt, failingSince } = own;
    const silentForMs = now - failingSince;
    const isSilent = failingSince > answeredAt && silentForMs < USED_MS;
    const always = { id, checks: true, ...trial, ...(isSilent && { silent: true, silentForMs }) };
    if (circuit.phase === "open" && !circuit.wasOpenedElsewhere) {
      return { ...always, saw: "down", agoMs: now - failedAt };
    }
    if (now - answeredAt > USED_MS) return always;
    const agoMs = now - answeredAt;
    return { ...always, saw: "up", agoMs, role: { role, agoMs } };
  });
}
