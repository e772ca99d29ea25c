/**
 * The time from a new isolate to its first row, with TLS and a distant server. A stand-in that speaks Neon's protocol
 * replaces Neon.
 *
 * @module
 */

import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { createServer } from "node:tls";
import { startDouble } from "../../test/adapters/connectors/neon/double.ts";
import { startEncrypted } from "../../test/package/guide/encrypted.ts";
import { CERTIFICATE, KEY } from "../../test/system/workerd/certificate.ts";
import { atDistance } from "../at-distance.ts";
import { type Figure, figureOf } from "../figure.ts";
import { interleaveEach } from "../rounds.ts";
import { bundleProgram } from "./bundle-program.ts";
import { Isolates } from "./isolates.ts";
import { CREATE_TABLE } from "./requests.ts";

export const ROUND_TRIPS_MS: readonly number[] = [5, 20, 80];

const PROGRAMS = [
  { name: "holdfast", file: "holdfast", isHttp: false },
  { name: "pg", file: "pg", isHttp: false },
  { name: "postgres.js 4", file: "postgres-js-4", isHttp: false },
  { name: "holdfast/neon", file: "holdfast-neon", isHttp: true },
  { name: "Neon's driver", file: "neon", isHttp: true },
];

/** One Worker's times, in the order of `ROUND_TRIPS_MS`. */
export interface DistantStart {
  readonly name: string;
  readonly firstRowMs: readonly Figure[];
}

/** Starts a server and workerd, and times new isolates in interleaved rounds. */
export async function measureDistantStarts(rounds: number): Promise<readonly DistantStart[]> {
  const bundles: Record<string, string> = {};
  for (const { name, file } of PROGRAMS) bundles[name] = await bundleProgram(file);
  const identity = { certificate: CERTIFICATE, key: KEY };
  await using cluster = await startEncrypted(0, identity, { auth: "scram-sha-256" });
  const { primary } = cluster;
  await primary.query(CREATE_TABLE);
  await using double = await startDouble(primary.port);
  // Neon's proxy keeps its connections to the database.
  double.reusesConnections = true;
  using https = await terminateTls(double.port);
  await using isolates = new Isolates(bundles);
  const results = PROGRAMS.map(({ name }) => ({ name, firstRowMs: [] as Figure[] }));
  for (const ms of ROUND_TRIPS_MS) {
    await using proxies = new AsyncDisposableStack();
    const overTcp = await atDistance(primary.port, ms, proxies);
    const overHttp = await atDistance(https.port, ms, proxies);
    const start = async ({ name, isHttp }: typeof PROGRAMS[number]): Promise<number> => {
      const proxy = isHttp ? overHttp : overTcp;
      // With one name for both servers, workerd would offer one the other's TLS session, which costs a round trip.
      const host = isHttp ? "localhost" : "127.0.0.1";
      const url = `${proxy.via(primary.url()).replace("127.0.0.1", host)}?sslmode=verify-full`;
      const elapsedMs = await isolates.fresh(name, url)("a read");
      // workerd would keep an HTTP connection for the next isolate.
      if (isHttp) await proxy.resetOpen();
      return elapsedMs;
    };
    await interleaveEach(PROGRAMS, 1, start);
    const tally = await interleaveEach(PROGRAMS, rounds, start);
    for (const { name, firstRowMs } of results) {
      firstRowMs.push(figureOf(tally, name, (one) => one));
    }
  }
  return results;
}

async function terminateTls(port: number): Promise<Disposable & { readonly port: number }> {
  const server = createServer({ cert: CERTIFICATE, key: KEY, noDelay: true }, (client) => {
    const upstream = connect({ host: "127.0.0.1", port, noDelay: true });
    client.on("error", () => upstream.destroy()).pipe(upstream);
    upstream.on("error", () => client.destroy()).pipe(client);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { port: (server.address() as AddressInfo).port, [Symbol.dispose]: () => server.close() };
}
