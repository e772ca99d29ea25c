/**
 * A read whose result may not grow beyond limits.
 *
 * @module
 */

import type { Answer } from "./result.ts";

/** How the rows are wanted, and how many may be kept. */
export interface LimitedRead {
  /** Whether values come back as the texts that the database sent. */
  readonly raw: boolean;
  readonly maxRows: number;
  /** Of all rows together, as `sizeOf` counts them. */
  readonly maxBytes: number;
  readonly sizeOf: (row: object) => number;
  /** The statement that removes what a rollback leaves in the session. @default it releases advisory locks */
  readonly reset?: string | undefined;
}

/** The whole answer, or which limit it exceeds. */
export type LimitedAnswer<A = Answer> = A | "rows" | "bytes";
