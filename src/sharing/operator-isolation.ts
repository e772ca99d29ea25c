/**
 * Isolation by an operator: an endpoint is held out of use, and released, in every process that
 * shares the store, or in this one.
 *
 * @module
 */

import { isHoldfastError, StoreError, UsageError } from "../errors.ts";
import { broadcast, strongShareOf } from "./broadcast-command.ts";
import { isolate } from "../health/record-attempt.ts";
import type { SharingClient, SharingEndpoint } from "./state.ts";

/** The argument of `db.command()`: isolates or releases an endpoint in every process. */
export interface IsolationCommand {
  /** `"isolate"`: nothing is sent to the endpoint until `"release"`. */
  readonly type: "isolate" | "release";
  /** The endpoint's id. */
  readonly endpoint: string;
}

/** The result of `db.command()`. */
export interface IsolationResult {
  /**
   * Where the command applies: in `"all"` processes that share the store, or only in this `"process"` if there is no
   * store that can broadcast.
   */
  readonly reach: "all" | "process";
}

/**
 * Longer than a sync may take: an operator waits for the answer, and a Durable Object may have to
 * start first.
 */
const LIMIT_MS = 5_000;

/**
 * Isolates or releases the endpoint in every process. If the store does not confirm the command,
 * nothing changes here either: another process may answer the next release, and that would not end
 * an isolation of this process alone.
 */
export async function isolateEverywhere(
  client: SharingClient,
  id: string,
  hosts: readonly SharingEndpoint[],
  type: IsolationCommand["type"],
): Promise<IsolationResult> {
  if (type !== "isolate" && type !== "release") {
    throw new UsageError(
      'command() takes the types "isolate" and "release"; the store takes the others',
    );
  }
  const share = strongShareOf(client);
  if (!share) {
    for (const host of hosts) isolate(client, host, type);
    return { reach: "process" };
  }
  const { endpoints } = await broadcast(client, share, { type, endpoint: id }, LIMIT_MS).catch(
    (error: unknown) => {
      if (isHoldfastError(error) && !(error instanceof StoreError)) throw error;
      // The text of an error from elsewhere may contain a secret, such as an address with a password.
      const reason = isHoldfastError(error) ? error.message : "Its client failed";
      throw new StoreError(
        `The store did not confirm that all processes ${type} endpoint "${id}"; they may do so all the same. Repeat the command, ` +
          `or db.${type}() for one process. ${reason}`,
        { endpoint: id, executed: "unknown", cause: error },
      );
    },
  );
  if (type === "isolate" && !endpoints.some((one) => one.id === id && one.phase === "isolated")) {
    throw new StoreError(
      `The store does not know endpoint "${id}", so no process isolates it: db.isolate() does, for one process`,
      { endpoint: id },
    );
  }
  for (const host of hosts) {
    if (type === "release" && host.isIsolatedHere) isolate(client, host, type);
  }
  return { reach: "all" };
}

/**
 * Ends an isolation that belongs to this process. Throws a `UsageError` if all processes isolate
 * the endpoint.
 */
export function releaseHere(client: SharingClient, endpoint: SharingEndpoint): void {
  if (endpoint.shared.adopted?.kind === "isolated") {
    throw new UsageError(
      `Endpoint "${endpoint.id}" is isolated in all processes: release it for all, ` +
        'db.command({ type: "release", endpoint })',
    );
  }
  isolate(client, endpoint, "release");
}
