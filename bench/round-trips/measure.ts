/**
 * The `round-trips` benchmark: the round trips of statements that start together, with TLS and SCRAM.
 *
 * @module
 */

import { getCACertificates, setDefaultCACertificates } from "node:tls";
import { startEncrypted } from "../../test/package/guide/encrypted.ts";
import { whyNoIdleCheck } from "../../test/support/idle.ts";
import { SteppingProxy } from "../../test/support/stepping-proxy.ts";
import { CERTIFICATE, KEY } from "../../test/system/workerd/certificate.ts";
import { type Figure, figureOf } from "../figure.ts";
import { interleaveEach } from "../rounds.ts";
import { type ClientName, CLIENTS } from "./clients.ts";
import { type Case, countRequests, CREATE_TABLES, type RequestName, REQUESTS } from "./requests.ts";

/** The size of a run of this benchmark. */
export interface RoundTripsEffort {
  readonly poolSizes: readonly number[];
}

/** One row of the table. */
export interface CaseResult extends Case {
  readonly clients: readonly {
    readonly name: string;
    readonly first: Figure;
    readonly sixth: Figure;
  }[];
}

/** Counts every request with every client. One round is enough, because the counts repeat. */
export async function measureRoundTrips(
  { poolSizes }: RoundTripsEffort,
): Promise<readonly CaseResult[]> {
  const missing = whyNoIdleCheck();
  const identity = { certificate: CERTIFICATE, key: KEY };
  await using cluster = await startEncrypted(0, identity, { auth: "scram-sha-256" });
  await cluster.primary.query(CREATE_TABLES);
  using proxy = new SteppingProxy(cluster.primary);
  using _ = trustCertificate();
  const clients = (Object.keys(CLIENTS) as ClientName[]).map((name) => ({ name }));
  const results: CaseResult[] = [];
  for (const max of poolSizes) {
    for (const request of Object.keys(REQUESTS) as RequestName[]) {
      const tally = await interleaveEach(
        clients,
        1,
        ({ name }) =>
          missing === undefined
            ? countRequests(proxy, name, { request, max }, "?sslmode=verify-full")
            : Promise.reject(new Error(missing)),
      );
      results.push({
        request,
        max,
        clients: clients.map(({ name }) => ({
          name,
          first: figureOf(tally, name, ({ first }) => first),
          sixth: figureOf(tally, name, ({ sixth }) => sixth),
        })),
      });
    }
  }
  return results;
}

function trustCertificate(): Disposable {
  const before = getCACertificates();
  setDefaultCACertificates([CERTIFICATE]);
  return { [Symbol.dispose]: () => setDefaultCACertificates(before) };
}
