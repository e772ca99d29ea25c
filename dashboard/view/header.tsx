/**
 * The page header, and the notices that stay in view wherever the page is scrolled to.
 *
 * @module
 */

import type { JSX } from "preact";
import type { FeedConnection } from "../feed/feed.ts";
import { clock } from "../text/numbers.ts";
import { Logo, StatusIcon } from "./icons.tsx";

export interface PageHeaderProps {
  /** The name of the token. */
  readonly name: string;
  readonly connection: FeedConnection;
  readonly onSignOut: () => void;
}

export function PageHeader({ name, connection, onSignOut }: PageHeaderProps): JSX.Element {
  return (
    <header class="head">
      <p class="brand">
        <Logo /> holdfast
      </p>
      <p class="caller">{name}</p>
      <p role="status">
        {connection.state === "live" && (
          <>
            <StatusIcon tone="ok" /> Live
          </>
        )}
        {connection.state === "connecting" && "Connecting …"}
        {connection.state === "lost" && "Offline"}
      </p>
      <button type="button" onClick={onSignOut}>Sign out</button>
    </header>
  );
}

export interface NoticesProps {
  readonly isLost: boolean;
  /** When the last statistics arrived; 0: none has. */
  readonly receivedAt: number;
  /** Why an action without a dialog has failed. */
  readonly problem: string | undefined;
  readonly onReconnect: () => void;
  readonly onDismiss: () => void;
}

export function Notices(
  { isLost, receivedAt, problem, onReconnect, onDismiss }: NoticesProps,
): JSX.Element {
  return (
    <aside class="notices" aria-label="Notices">
      {problem !== undefined && (
        <div>
          <p class="problem" role="alert">{problem}</p>
          <button type="button" onClick={onDismiss}>Dismiss</button>
        </div>
      )}
      {isLost && (
        <div>
          <p class="problem" role="alert">
            Connection lost{receivedAt > 0 && `, last update ${clock(receivedAt)}`}
          </p>
          <button type="button" onClick={onReconnect}>Reconnect now</button>
        </div>
      )}
    </aside>
  );
}
