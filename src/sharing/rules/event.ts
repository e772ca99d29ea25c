/**
 * What changes the shared state.
 *
 * @module
 */

import type { ClientCommand, Report } from "../../model/shared-state.ts";
import type { ClaimRequest } from "../../ports/store.ts";

export type ClusterEvent =
  | { readonly type: "report"; readonly report: Report }
  | { readonly type: "claim"; readonly request: ClaimRequest }
  | { readonly type: "command"; readonly command: ClientCommand }
  /** Time went by: see `due.ts`. */
  | { readonly type: "tick" };
