/**
 * The menu of an endpoint's admin actions.
 *
 * @module
 */

import type { JSX } from "preact";
import type { EndpointStats, Stats } from "../../mod.ts";
import type { AdminControls } from "./admin-controls.ts";

export interface EndpointMenuProps {
  readonly endpoint: EndpointStats;
  readonly stats: Stats;
  readonly admin: AdminControls;
}

/** Each item names its endpoint, because a failover can reorder the rows under an open menu. */
export function EndpointMenu({ endpoint, stats, admin }: EndpointMenuProps): JSX.Element {
  const { id } = endpoint;
  const menu = `menu-${id}`;
  const from = stats.primary ?? lastPrimary(stats);
  const canPromote = from !== undefined && from !== id && endpoint.role === "replica" &&
    endpoint.access !== "readOnly" && !endpoint.draining;
  const closeAndRun = (action: () => void) => (event: MouseEvent): void => {
    (event.currentTarget as HTMLElement).closest<HTMLElement>("[popover]")?.hidePopover();
    action();
  };
  return (
    <div class="menu">
      <button type="button" class="more" popovertarget={menu} aria-label={`Actions for ${id}`}>
        •••
      </button>
      <div id={menu} popover="auto" onBeforeToggle={positionMenu}>
        {endpoint.circuit === "isolated"
          ? (
            <button type="button" onClick={closeAndRun(() => admin.release(id))}>
              Release <small>Put {id} back into rotation</small>
            </button>
          )
          : (
            <button
              type="button"
              onClick={closeAndRun(() => admin.confirm({ kind: "isolate", id }))}
            >
              Isolate… <small>Take {id} out of rotation until released</small>
            </button>
          )}
        {canPromote && (
          <button
            type="button"
            onClick={closeAndRun(() => admin.confirm({ kind: "failover", from, to: id }))}
          >
            Promote to primary… <small>Replace {from} with {id}</small>
          </button>
        )}
        {admin.canRemove && (
          <button
            type="button"
            onClick={closeAndRun(() => admin.confirm({ kind: "remove", id }))}
          >
            Remove… <small>In this process only: drain running calls, then remove {id}</small>
          </button>
        )}
      </div>
    </div>
  );
}

/** The ID of the former primary: a failover request needs a `from` even while there is no primary. */
function lastPrimary({ endpoints }: Stats): string | undefined {
  return endpoints.find(({ role }) => role === "primary" || role === "outdated")?.id;
}

/** Aligns the menu with its button's right edge: below the button, or above it in the lower part of the viewport. */
function positionMenu(event: ToggleEvent): void {
  if (event.newState !== "open") return;
  const menu = event.currentTarget as HTMLElement;
  const button = menu.previousElementSibling?.getBoundingClientRect();
  if (button === undefined) return;
  const { clientWidth, clientHeight } = document.documentElement;
  const isLow = button.bottom > clientHeight * 0.6;
  menu.style.right = `${clientWidth - button.right}px`;
  menu.style.top = isLow ? "auto" : `${button.bottom + scrollY + 4}px`;
  menu.style.bottom = isLow ? `${clientHeight - button.top - scrollY + 4}px` : "auto";
}
