/**
 * The `watch` subcommand: shows the endpoints' status and events live.
 *
 * @module
 */

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { HoldfastEvent } from "../../../mod.ts";
import { levelOf } from "../../telemetry/log/level.ts";
import { sentenceOf } from "../../telemetry/log/event-message.ts";
import type { ApiClient } from "./api-client.ts";
import { CommandError, EXIT, type ExitCode } from "./exit-code.ts";
import { readEvents, type ServerSentEvent } from "./server-sent-events.ts";
import { type StatsResponse, statusText } from "./status-table.ts";
import { currentTerminal, isTerminal, print, printDiagnostic } from "./terminal.ts";
import { escapeControls } from "../../../src/model/escape-controls.ts";
import { colourise, truncate } from "./text.ts";
import { backoffMs } from "../../../src/time/backoff.ts";

/** The pause between reconnects doubles up to the limit, and half of it is jitter (our choice). */
const BACKOFF = { firstMs: 1_000, maxMs: 10_000 };
/** How many of the last events a terminal shows. */
const MAX_SHOWN_EVENTS = 12;
const MAX_SHOWN_CHANGES = 6;

/** The JSON payload of a server-sent event from `/events`. */
interface EventPayload {
  readonly at: number;
  readonly event?: HoldfastEvent;
  readonly audit?: Readonly<{ who: string; action: string; target?: string; outcome: string }>;
  readonly stats?: StatsResponse;
}

/**
 * Streams events until Ctrl-C, and reconnects when the stream ends. An error on the first connection, or an error
 * response from the HTTP API, ends the command.
 */
export async function watch(api: ApiClient, json: boolean): Promise<ExitCode> {
  const stop = new AbortController();
  process.once("SIGINT", () => stop.abort());
  process.once("SIGTERM", () => stop.abort());
  const isScreen = !json && isTerminal();
  const show = isScreen ? screenPrinter(api.url) : linePrinter(json);
  const query = isScreen ? "stats=1000&renews=true" : "stats=60000";
  let lastEventId = "";
  let failures = 0;
  let hasConnected = false;
  while (!stop.signal.aborted) {
    const openedAt = Date.now();
    try {
      const response = await api.request(`/events?${query}`, {
        headers: lastEventId === "" ? {} : { "last-event-id": lastEventId },
        signal: stop.signal,
      });
      hasConnected = true;
      for await (const frame of readEvents(response.body ?? new ReadableStream())) {
        lastEventId = frame.id || lastEventId;
        failures = 0;
        show(frame);
      }
      // A Worker ends each stream after a while.
      if (isScreen && Date.now() - openedAt > BACKOFF.maxMs) continue;
    } catch (error) {
      if (stop.signal.aborted) break;
      if (!hasConnected || (error instanceof CommandError && error.exitCode === EXIT.failure)) {
        throw error;
      }
    }
    if (stop.signal.aborted) break;
    const delayMs = backoffMs(++failures, Math.random(), BACKOFF);
    printDiagnostic(
      `The connection to ${api.url} was lost: reconnecting in ${Math.ceil(delayMs / 1_000)} s`,
    );
    await sleep(delayMs, undefined, { signal: stop.signal }).catch(() => {});
  }
  return EXIT.success;
}

/**
 * Prints one line per new event, for scripts and logs. Skips the past events that the HTTP API replays before its first
 * `stats` event.
 */
function linePrinter(json: boolean): (frame: ServerSentEvent) => void {
  let isHistory = true;
  return ({ event, data }) => {
    if (event === "stats") isHistory = false;
    else if (!isHistory) {
      const line = json ? escapeControls(data) : lineOf(JSON.parse(data) as EventPayload);
      if (line !== undefined) print(line);
    }
  };
}

function screenPrinter(url: string): (frame: ServerSentEvent) => void {
  const lines: string[] = [];
  return ({ data }) => {
    const payload = JSON.parse(data) as EventPayload; // the route guarantees this type
    const line = lineOf(payload);
    if (line !== undefined) lines.push(line);
    if (lines.length > MAX_SHOWN_EVENTS) lines.shift();
    if (payload.stats === undefined) return;
    const terminal = currentTerminal();
    const text = [
      colourise(truncate(url, terminal.width), "dim", terminal),
      statusText({ ...payload.stats, at: payload.at }, terminal, MAX_SHOWN_CHANGES),
      "",
      ...lines.map((entry) => truncate(entry, terminal.width)),
    ].join("\n").split("\n").slice(0, terminal.height - 1);
    // Overwrites the screen from the top instead of clearing it, to avoid flicker.
    print(`\x1b[H${text.join("\x1b[K\n")}\x1b[K\x1b[J`);
  };
}

/** Formats an event as a log line. Returns `undefined` for statistics and debug-level events. */
function lineOf({ at, event, audit }: EventPayload): string | undefined {
  const time = new Date(at).toISOString();
  if (audit !== undefined) {
    const { who, action, target, outcome } = audit;
    return escapeControls(
      `${time} ${who}: ${action}${target === undefined ? "" : ` ${target}`}, ${outcome}`,
    );
  }
  if (event === undefined || levelOf(event) === "debug") return undefined;
  return `${time} ${sentenceOf(event)}`;
}
