/** What is told to `failover-worker.ts`. */

/** What the Worker is made with. */
export interface FailoverShape {
  readonly servers: readonly {
    readonly id: string;
    readonly url: string;
    readonly role: "primary" | "replica";
  }[];
}

/** The ways in which a write is neither lost nor there twice. */
export const WAYS = ["token", "idempotent", "transaction"] as const;

/** A row of that id is to be left. */
export interface Order {
  readonly id: string;
  readonly way: typeof WAYS[number];
  readonly timeoutMs: number;
}

/** What comes back. */
export type Answer<T> = { readonly done: T } | { readonly error: string };
