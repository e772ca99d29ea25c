/** An invocation in Deno, with Deno KV in a file that all processes share. */

import { type DenoKv, denoKvStore } from "../../../../adapters/stores/deno-kv/mod.ts";
import { type Invocation, overNetwork } from "./invocation.ts";
import { runProcess } from "./run-process.ts";

declare const Deno: { openKv(path: string): Promise<DenoKv> };

async function openKv(invocation: Invocation): Promise<DenoKv> {
  const kv = await Deno.openKv(invocation.denoKvPath);
  return {
    get: (key, options) => overNetwork(invocation, () => kv.get(key, options)),
    atomic() {
      const operation = kv.atomic();
      const commit = operation.commit.bind(operation);
      return Object.assign(operation, { commit: () => overNetwork(invocation, commit) });
    },
  };
}

await runProcess((invocation) => denoKvStore({ kv: () => openKv(invocation) }));
