/**
 * Something that happens to the servers, the lines or the clients.
 */

import type { Post } from "../ring.ts";
import type { Stage } from "../stage.ts";

/** A kind of fault. */
export interface Fault {
  readonly name: string;
  /** From the beginning to the end of it; servers that it killed are left to the operator. */
  play(stage: Stage, primary: Post): Promise<void>;
}
