/**
 * Refuses the options of `tls.connect` that a runtime accepts and does not apply. Measured with workerd 1.20261225.1, and
 * Deno 2.1.4 and 2.9.9. Bun 1.5.0 applies them all.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import { quietly } from "../../../../src/model/quietly.ts";
import { connectFailure } from "../protocol/failure.ts";
import { isWorkerd } from "../../runtimes/workerd.ts";

declare const Deno: { readonly version: { readonly deno: string } };

type Name = keyof ConnectionOptions;

/** A `secureContext` hides its `ca` and `crl`. */
const IN_DENO = [
  "crl",
  "secureContext",
  "ciphers",
  "ecdhCurve",
  "sigalgs",
  "secureOptions",
] as const;
const IN_OLD_DENO = [...IN_DENO, "checkServerIdentity", "minVersion", "secureProtocol"] as const;
const IN_WORKERS = [...IN_OLD_DENO, "ca", "cert", "key", "pfx"] as const;

const FOR_DENO =
  "Leave that out on Deno, where ca, cert and key go into tls itself, or use Node or Bun";
const FOR_WORKERS =
  "Workers trust every public certificate authority and no other, and send no client certificate. " +
  "If that is enough, leave the option out in Workers. Otherwise use Hyperdrive";

/** Throws a `Failure` if the connection would be checked less strictly than the options ask. */
export function refuseIgnoredOptions(options: ConnectionOptions): void {
  if (!isWorkerd && !("Deno" in globalThis)) return;
  const ignored = ignoredNames().filter((name) => restricts(name, options));
  if (ignored.length === 0) return;
  throw connectFailure(
    "ERR_OPTION_NOT_IMPLEMENTED",
    `This runtime cannot apply tls: { ${
      ignored.join(", ")
    } }. The same holds for the ssl… parameters and PGSSL… variables. ` +
      (isWorkerd ? FOR_WORKERS : FOR_DENO),
  );
}

/** Supabase's runtime says "compatible with Deno v2.1.4". */
export function isBeforeDeno28(): boolean {
  return /(?:^|v)(?:1|2\.[0-7])\./.test(Deno.version.deno);
}

function ignoredNames(): readonly Name[] {
  if (isWorkerd) return IN_WORKERS;
  return isBeforeDeno28() ? IN_OLD_DENO : IN_DENO;
}

/** Whether Node would make another connection with the option than these runtimes make without it. */
function restricts(name: Name, options: ConnectionOptions): boolean {
  // workerd's `tls.rootCertificates` is an empty list.
  if (![options[name]].flat().some(Boolean)) return false;
  const verifies = options.rejectUnauthorized !== false;
  if (name === "ca" || name === "crl") return verifies;
  if (name === "checkServerIdentity") {
    return verifies && !acceptsAnyName(options.checkServerIdentity as () => unknown);
  }
  // Neither runtime has a version before 1.2.
  return name !== "minVersion" || options.minVersion === "TLSv1.3";
}

/** Recognises `() => undefined`, which only turns a check off. */
function acceptsAnyName(check: () => unknown): boolean {
  return check.length === 0 && quietly(() => check() === undefined) === true;
}
