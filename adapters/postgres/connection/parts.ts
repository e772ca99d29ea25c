/**
 * What a connection is given by its connector.
 *
 * @module
 */

import type { Socket } from "node:net";
import type { Lags } from "../admin/replication-lag.ts";
import type { UserDefinedTypes } from "../types/user-defined-types.ts";
import type { Abandoned } from "./cancel.ts";
import type { Descriptions } from "./statements/parameter-descriptions.ts";
import type { Target } from "../config/options.ts";

/** What a connection is made of. */
export interface ConnectionParts {
  readonly target: Target;
  readonly socket: Socket;
  readonly password: string | undefined;
  /** Asks the server, by another line, to stop working on what runs here, and ends this one then. */
  readonly cancel: (abandoned: Abandoned) => void;
  readonly lags: Lags;
  /** Absent: each connection asks by itself. */
  readonly descriptions: Descriptions | undefined;
  readonly ownTypes: UserDefinedTypes;
}
