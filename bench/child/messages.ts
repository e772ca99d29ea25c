/**
 * The IPC messages between the benchmark and a child process that runs one turn.
 *
 * @module
 */

import type { FailoverJob } from "../failover/turn.ts";
import type { SlowJob } from "../slow/turn.ts";

/** The parameters of one contestant's turn. */
export type Job = SlowJob | FailoverJob;

/** A message from the child to the parent. */
export type FromChild =
  | { readonly kind: "warm" }
  | { readonly kind: "done"; readonly sample: unknown }
  | { readonly kind: "failed"; readonly error: string };

/** A message from the parent to the child. */
export type ToChild =
  | { readonly kind: "job"; readonly job: Job }
  | { readonly kind: "goOn"; readonly at: number };
