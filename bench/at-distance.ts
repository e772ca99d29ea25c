/**
 * Puts a server at a distance.
 *
 * @module
 */

import { startProxy, type TcpProxy } from "../test/support/cluster/mod.ts";

/** Two proxies: one adds the time of TCP's handshake, and the other delays each response. */
export async function atDistance(
  port: number,
  ms: number,
  proxies: AsyncDisposableStack,
): Promise<TcpProxy> {
  const responses = proxies.use(await startProxy(port));
  await responses.behave({ kind: "delay", ms });
  const handshake = proxies.use(await startProxy(responses.port));
  await handshake.behave({ kind: "lateConnect", ms });
  return handshake;
}
