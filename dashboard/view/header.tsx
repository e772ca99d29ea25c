/**
 * The page header: the signed-in user, and the state of the connection to the event stream.
 *
 * @module
 */

import type { JSX } from "preact";
import type { FeedConnection } from "../feed/feed.ts";
import type { TokenIdentity } from "../feed/api.ts";
import { clock } from "../text/numbers.ts";
import { Logo, StatusIcon } from "./icons.tsx";

export interface PageHeaderProps {
  readonly caller: TokenIdentity;
  readonly connection: FeedConnection;
  readonly receivedAt: number;
  readonly onReconnect: () => void;
  readonly onSignOut: () => void;
}

export function PageHeader(
  { caller, connection, receivedAt, onReconnect, onSignOut }: PageHeaderProps,
): JSX.Element {
  return (
    <header class="head">
      <p class="brand">
        <Logo /> holdfast
      </p>
      <p class="caller">{caller.name}</p>
      <p role="status">
        {connection.state === "live" && (
          <>
            <StatusIcon tone="ok" /> Live
          </>
        )}
        {connection.state === "connecting" && "Connecting …"}
        {connection.state === "lost" && (
          <>
            <StatusIcon tone="down" /> Connection lost
            {receivedAt > 0 && `, last update ${clock(receivedAt)}`}
          </>
        )}
      </p>
      {connection.state === "lost" && (
        <button type="button" onClick={onReconnect}>
          Reconnect now
        </button>
      )}
      <button type="button" onClick={onSignOut}>Sign out</button>
    </header>
  );
}
