/**
 * Checks each server on its own: cold start, round-trip time, version, TLS and pooler mode.
 *
 * @module
 */

import type { InspectedServer } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";
import { duration } from "../format.ts";

/**
 * Connecting within a region takes tens of milliseconds. A first connection this slow, followed by a fast second
 * connection, indicates a cold start.
 */
const COLD_START_MS = 1_000;
/** From this round-trip time on, a server is reported as far away. Within a region, a round trip takes 1 to 2 ms. */
const FAR_MS = 30;
/** How early to warn of a certificate's expiry. Automatic renewal usually happens sooner, 30 days before expiry. */
const EXPIRY_WARNING_MS = 21 * 86_400_000;

/** @param now the current time, in milliseconds since the Unix epoch */
export function checkServer(server: InspectedServer, now: number): readonly DoctorFinding[] {
  return [coldStart, farAway, oldVersion, encryption, poolMode]
    .flatMap((check) => check(server, now) ?? []);
}

type ServerCheck = (server: InspectedServer, now: number) => DoctorFinding | undefined;

const coldStart: ServerCheck = ({ urlHost, firstMs, nextMs }) => {
  const { name: server } = urlHost;
  if (urlHost.isKnownToSleep) return finding("sleeps", [server], { server });
  if (firstMs < COLD_START_MS || firstMs < 4 * nextMs) return undefined;
  const values = { server, time: duration(firstMs), next: duration(nextMs) };
  return finding("slow-start", [server], values);
};

const farAway: ServerCheck = ({ urlHost: { name: server, isLocal }, roundTripMs }) =>
  isLocal || roundTripMs < FAR_MS
    ? undefined
    : finding("far-away", [server], { server, time: duration(roundTripMs) });

/**
 * Reports a major version that is past its end of life. PostgreSQL releases a major version every autumn (version 10 in
 * 2017), and supports it until November five years later.
 */
const oldVersion: ServerCheck = ({ urlHost: { name: server }, settings }, now) => {
  const major = Math.floor(settings.versionNumber / 10_000);
  const year = 2012 + major;
  if (major === 0 || now < Date.UTC(year, 11, 1)) return undefined;
  const version = /^[\d.]+/.exec(settings.version)?.[0] ?? major;
  return finding("old-version", [server], { server, version, year });
};

const encryption: ServerCheck = ({ urlHost: { name: server }, encryption }, now) => {
  if (encryption === undefined) return undefined;
  const { isOn, checked, expiresAt = Infinity } = encryption;
  // `none` means that the server offers no TLS. holdfast connects to a remote server without TLS only if the user has
  // allowed that (as with `sslmode=disable`), so no finding is needed.
  if (checked === "none") return undefined;
  if (isOn && expiresAt - now < EXPIRY_WARNING_MS) {
    const date = new Date(expiresAt).toISOString().slice(0, 10);
    return finding("certificate-ends", [server], { server, date });
  }
  if (checked === "yes") return undefined;
  if (!isOn) return finding("clear-text", [server], { server, mode: MODES[checked] });
  return finding(checked === "could" ? "unverified" : "unverified-authority", [server], { server });
};

/**
 * The `sslmode` to recommend for an unencrypted connection: `verify-full` if the server's certificate would pass
 * verification (`could`), otherwise `require`.
 */
const MODES = { could: "verify-full", untrusted: "require" } as const;

/** Providers' poolers, recognised by host name. */
const POOLERS: readonly (readonly [host: RegExp, name: string])[] = [
  [/-pooler\..*\.neon\.(?:tech|build)$/, "Neon's pooler"],
  [/\.pooler\.supabase\.com$/, "Supabase's pooler"],
];
const RDS_PROXY = /\.proxy-[^.]+\.[^.]+\.rds\.amazonaws\.com$/;

const poolMode: ServerCheck = ({ urlHost: { name: server, host }, pooler: mode }) => {
  if (RDS_PROXY.test(host)) return finding("rds-proxy", [server], { server });
  const pooler = POOLERS.find(([pattern]) => pattern.test(host))?.[1] ?? "a pooler";
  switch (mode) {
    case "statement":
      return finding("statement-mode", [server], { server });
    case "transaction":
      return finding("transaction-mode", [server], { server, pooler });
    case "session":
      return finding("session-mode", [server], { server, pooler });
    case "unknown":
    case undefined:
      return undefined;
    default:
      return mode satisfies never;
  }
};
