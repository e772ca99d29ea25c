/**
 * The request handler of both Workers of the `features` benchmark, for `startInWorkerd`.
 *
 * @module
 */

import { checkCount } from "../workloads/tables.ts";
import type { WorkloadSetup } from "../workloads/turn.ts";

/** A Worker's default export. */
export interface ItemsWorker {
  fetch(request: Request, env: WorkloadSetup, ctx: ExecutionContext): Promise<Response>;
}

/** Creates a Worker that reads as many rows as `?workload=` says. */
export function itemsWorker(
  read: (size: number, url: string, ctx: ExecutionContext) => Promise<readonly unknown[]>,
): ItemsWorker {
  return {
    async fetch(request, { target }, ctx) {
      const size = Number(new URL(request.url).searchParams.get("workload"));
      checkCount((await read(size, target.url, ctx)).length, size);
      return new Response("read");
    },
  };
}
