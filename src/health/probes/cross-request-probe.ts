/**
 * Shares a probe between requests that cannot share a promise (Workers: a request that waits for
 * another one's promise may wait for ever). A request that comes while another one probes reads the
 * result from shared data, under its own timer. If there is none in time, the other request may be
 * dead, and one of those that wait probes itself. So an endpoint in trouble is still probed only
 * once at a time.
 *
 * @module
 */

import { silenceMs } from "./probe-connection.ts";
import { pollWhile } from "../../async/wait.ts";
import type { HealthEndpoint, HealthScope, ProbeResult } from "../state.ts";
import { POLL_MS } from "../../time/poll-pause.ts";
import { CONNECT_GRACE_MS } from "../../pool/open-connection.ts";

/** After this many probes of other requests without a result, a request probes itself. */
const MAX_AWAITED = 2;

/**
 * Returns the result of another request's probe, or else that of `probeItself`. Never rejects if
 * that does not.
 */
export async function shareProbe(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  probeItself: () => Promise<ProbeResult>,
): Promise<ProbeResult> {
  for (let awaited = 0; awaited < MAX_AWAITED; awaited++) {
    const found = await resultOfOther(scope, endpoint);
    if (found) return found;
    if (!isProbeUnderWay(scope, endpoint)) break;
  }
  const { sharedProbe } = endpoint;
  const since = scope.runtime.clock.now();
  sharedProbe.since = since;
  try {
    sharedProbe.result = await probeItself();
    return sharedProbe.result;
  } finally {
    // Another request may have taken over meanwhile, and still be probing.
    if (sharedProbe.since === since) sharedProbe.since = undefined;
    sharedProbe.ended++;
  }
}

async function resultOfOther(
  scope: HealthScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult | undefined> {
  const { sharedProbe } = endpoint;
  const { ended, since } = sharedProbe;
  const isAwaited = (): boolean =>
    sharedProbe.ended === ended && sharedProbe.since === since && isProbeUnderWay(scope, endpoint);
  if (!isAwaited() || !await pollWhile(scope, POLL_MS, isAwaited)) return undefined;
  return sharedProbe.ended === ended ? undefined : sharedProbe.result;
}

/** Whether some request probes the endpoint, and may still be alive. */
export function isProbeUnderWay({ client }: HealthScope, endpoint: HealthEndpoint): boolean {
  const { since } = endpoint.sharedProbe;
  return since !== undefined &&
    client.runtime.clock.now() - since < silenceMs(client, endpoint) + CONNECT_GRACE_MS;
}
