/**
 * How many connects a pool may have under way, if the application has set no `maxConnecting`.
 *
 * A few at a time spare a server that is down or overloaded, but at a distance each such wave costs a whole login. So the
 * limit rises with each quick login. It falls back when one fails or is slow, and when a connection is lost: replacing those
 * of timed-out calls at once would keep a server overloaded.
 *
 * @module
 */

import type { PermitLimits } from "./permits.ts";

/** After the first two logins, the other eight connections of a default pool may open together (our choice). */
const RISE = 3;
/**
 * A login is slow from this time on. An older success shows nothing: the password may have changed since (our choice).
 */
const SLOW_LOGIN_MS = 1_000;

/** The options of a pool that decide about the ramp. */
export interface RampLimits extends PermitLimits {
  /** The application set no `maxConnecting`, which is then the lower end of the ramp. @default {false} */
  readonly isMaxConnectingDefault?: boolean;
  /** The pool begins without a limit, as that of the driver which it replaces. @default {false} */
  readonly opensAtOnce?: boolean;
}

export interface ConnectRamp {
  readonly maxConnecting: number;
  /** For `SLOW_LOGIN_MS` from this time, a raised limit does not expire, and a lowered one does not rise. */
  readonly since: number;
}

export function freshRamp(limits: RampLimits): ConnectRamp {
  const isOpen = limits.isMaxConnectingDefault === true && limits.opensAtOnce === true;
  return { maxConnecting: isOpen ? Infinity : limits.maxConnecting, since: -Infinity };
}

/** The ramp before connects begin, with `connecting` of them under way. */
export function rampAt(
  ramp: ConnectRamp,
  limits: RampLimits,
  connecting: number,
  now: number,
): ConnectRamp {
  if (ramp.maxConnecting === limits.maxConnecting) return ramp;
  if (limits.opensAtOnce && connecting === 0) return { ...ramp, since: now };
  return now - ramp.since < SLOW_LOGIN_MS ? ramp : lowered(limits, -Infinity);
}

/** The ramp after a login that has succeeded within `tookMs`. */
export function afterLogin(
  ramp: ConnectRamp,
  limits: RampLimits,
  tookMs: number,
  now: number,
): ConnectRamp {
  if (!limits.isMaxConnectingDefault || tookMs >= SLOW_LOGIN_MS) return lowered(limits, now);
  if (ramp.maxConnecting === limits.maxConnecting && now - ramp.since < SLOW_LOGIN_MS) return ramp;
  return { maxConnecting: limits.opensAtOnce ? Infinity : ramp.maxConnecting + RISE, since: now };
}

/** The ramp after a login that has failed or is slow, or after a lost connection. */
export function lowered({ maxConnecting }: RampLimits, since: number): ConnectRamp {
  return { maxConnecting, since };
}
