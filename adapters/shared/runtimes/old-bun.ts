/**
 * Refuses Bun before 1.4. Its `fetch` resends a request when a keep-alive connection fails (oven-sh/bun#28706), and from
 * 1.3.6 on it loses the asynchronous context of a thenable that an async function returns (oven-sh/bun#34266).
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";

export function refuseOldBun(): void {
  const version = (globalThis as { readonly Bun?: { readonly version: string } }).Bun?.version;
  if (version === undefined || !/^(?:0|1\.[0-3])\./.test(version)) return;
  throw new UsageError(
    `Bun ${version} can send a write twice, or run a query without its tenant. Install Bun 1.4 or later`,
  );
}
