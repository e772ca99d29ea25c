/** What fails a run of the README's Worker. */

import type { Place } from "./deployment.ts";

export interface Phase {
  readonly name: string;
  /** No primary is up, so nobody begins to write. */
  readonly isReadOnly?: boolean;
  /** No server that is up has the visitors' last writes. */
  readonly lacksWrites?: boolean;
  /** The store knows the new primary, and no other server may serve a call: every read has to see all writes. */
  readonly isDecided?: boolean;
}

/** A request and its result. A `POST` inserts a row, and both methods answer with the number of rows. */
export interface Visit extends Place {
  readonly phase: Phase;
  readonly method: "GET" | "POST";
  /** A server with this visitor's last write has so many rows at least. 0: the visitor never wrote. */
  readonly minRows: number;
  readonly cookie: string;
  readonly atMs: number;
  readonly ms: number;
  readonly rows?: number;
  readonly error?: string;
}

export const FAULTS: Readonly<Record<string, (visit: Visit) => boolean>> = {
  "Failed reads": ({ method, error, phase, minRows }) =>
    method === "GET" && error !== undefined && !(phase.lacksWrites && minRows > 0),
  "Failed writes": ({ method, error, phase }) =>
    method === "POST" && error !== undefined && !phase.isReadOnly,
  "Missed writes": ({ error, rows = NaN, minRows }) => error === undefined && !(rows >= minRows),
};

export function groupBy(
  visits: readonly Visit[],
  labelOf: (visit: Visit) => string,
): [string, Visit[]][] {
  return [...new Set(visits.map(labelOf))]
    .map((label) => [label, visits.filter((visit) => labelOf(visit) === label)]);
}

/** The default of `pool.connectTimeoutMs`. A write takes about a quarter of it from the distant region. */
const CONNECT_TIMEOUT_MS = 5_000;

/** A busy machine delays some writes. A wait for the old primary delays all of one place. */
function delaysOf(visits: readonly Visit[]): string[] {
  const writes = visits.filter(({ phase, method }) => phase.isDecided && method === "POST");
  return groupBy(writes, ({ phase, region, isolate }) => `${phase.name}, ${region}, ${isolate}`)
    .filter(([, group]) => group.every(({ ms }) => ms >= CONNECT_TIMEOUT_MS))
    .map(([label]) => `readme, ${label}: every write took a connect timeout`);
}

export function faultsOf(visits: readonly Visit[]): string[] {
  const groups = groupBy(
    visits,
    ({ phase, region, isolate, cookie }) =>
      `${phase.name}, ${region}, ${isolate}, ${cookie === "" ? "no cookie" : "cookie"}`,
  );
  return groups.flatMap(([label, group]) =>
    Object.entries(FAULTS).flatMap(([name, isFault]) => {
      const found = group.filter(isFault);
      if (found[0] === undefined) return [];
      const { rows, minRows, error = `${rows} of ${minRows} rows` } = found[0];
      return [`readme, ${label}: ${name.toLowerCase()}: ${found.length} (${error})`];
    })
  ).concat(delaysOf(visits));
}
