/**
 * `holdfast/alerts`: sinks that deliver alerts to the console or to a webhook.
 *
 * ```ts
 * import { toConsole, webhook } from "holdfast/alerts";
 * import { connect } from "holdfast/postgres";
 *
 * const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"; // from your environment
 * const db = connect("postgres://app@db-a/shop", {
 *   alerts: { deliver: [toConsole(), webhook("https://hooks.example.com/db", { secret })] },
 * });
 * ```
 *
 * @module
 */

export type { Alert, AlertSink } from "../../../src/ports/observer.ts";
export { type ConsoleOptions, toConsole } from "./console.ts";
export { webhook, type WebhookPayload } from "./webhook.ts";
export type { WebhookOptions } from "./webhook-options.ts";
