/**
 * What a row of the `features` benchmark consists of. The modules in `rows/` import drivers dynamically, so that a
 * process loads only the driver that it measures.
 *
 * @module
 */

import type { Runtime } from "../runtimes.ts";

/** The addresses of PostgreSQL and of the stand-ins for Neon and PlanetScale. */
export interface Servers {
  readonly url: string;
  readonly neon: { readonly url: string; readonly sqlUrl: string; readonly webSocketUrl: string };
  readonly planetscaleUrl: string;
}

/** Runs one operation on `size` rows or elements. Rejects if the result is wrong. */
export type Operation = (size: number) => Promise<void>;

/** Makes a contestant's client, or something built on it. */
export type Open<T> = (servers: Servers) => Promise<T>;

export type Side = "holdfast" | "rival";

export const SIDES: readonly Side[] = ["holdfast", "rival"];

interface Titles {
  readonly title: string;
  /** The driver that a user would otherwise take. */
  readonly rival: string;
  /** Small, large and ten times large. Only the first if the operation has no size. */
  readonly sizes: readonly number[];
}

/** A feature whose contestants run in child processes. */
export interface ProcessFeature extends Titles {
  /** @default {"Node"} */
  readonly runtime?: Runtime;
  readonly open: Readonly<Record<Side, Open<Operation>>>;
}

/** A feature whose contestants are Workers. */
export interface WorkerFeature extends Titles {
  readonly runtime: "workerd";
  /** Files in `bench/worker/programs/`. */
  readonly programs: Readonly<Record<Side, string>>;
}

export type Feature = ProcessFeature | WorkerFeature;

export const USUAL_SIZES: readonly number[] = [1, 1_000, 10_000];
export const BULK_SIZES: readonly number[] = [1, 5_000, 50_000];

/** Two contestants that run the same operation and differ only in their client. */
export function overClients<C>(
  operationOf: (client: C) => Operation | Promise<Operation>,
  holdfast: Open<C>,
  rival: Open<C>,
): ProcessFeature["open"] {
  return {
    holdfast: async (servers) => await operationOf(await holdfast(servers)),
    rival: async (servers) => await operationOf(await rival(servers)),
  };
}
