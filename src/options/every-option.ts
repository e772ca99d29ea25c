/**
 * The options of every capability, for code that reads options and creates no client.
 *
 * @module
 */

import { readAlerts } from "./alerts.ts";
import type { OptionReaders } from "./resolve.ts";
import { readRequired } from "./session-settings.ts";
import { readSharing } from "./sharing.ts";
import { readTokens } from "./tokens.ts";

/** `Required` makes the compiler ask for each capability that an option can need. */
export const EVERY_OPTION: Required<OptionReaders> = {
  alerts: { readOptions: readAlerts },
  sharing: { readOptions: readSharing },
  exactlyOnce: { readOptions: readTokens },
  sessionSettings: { readRequired },
  failover: {},
  hedgedReads: {},
};
