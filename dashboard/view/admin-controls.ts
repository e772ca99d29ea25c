/**
 * The actions that a user with the `admin` scope can start.
 *
 * @module
 */

import type { AdminAbilities } from "../../adapters/shared/api-format/operator.ts";

/** An action that the user confirms in a dialog. */
export type PendingAction =
  | { readonly kind: "add" }
  | { readonly kind: "remove"; readonly id: string }
  | { readonly kind: "isolate"; readonly id: string }
  | { readonly kind: "failover"; readonly from: string; readonly to: string };

/** The callbacks of the admin buttons. Releasing an endpoint needs no confirmation. */
export interface AdminControls extends AdminAbilities {
  readonly confirm: (action: PendingAction) => void;
  readonly release: (id: string) => void;
}
