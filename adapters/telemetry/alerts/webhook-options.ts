/**
 * The options of a webhook and their validation. Error messages never contain the URL or a secret.
 *
 * @module
 */

import { secretBytes } from "./signature.ts";
import { fits, hideTexts, Inspector, type Rules } from "../../../src/ports/inspector.ts";

/** The options of `webhook()`. */
export interface WebhookOptions {
  /**
   * The signing secret, shared with the receiver: `whsec_` followed by 24 to 64 random bytes in base64 (from
   * `openssl rand -base64 32`, for example). To rotate secrets, pass up to three: every request is signed with each.
   */
  readonly secret: string | readonly string[];
  /**
   * The sender's name in the payload, up to 100 characters. It lets a receiver distinguish several senders.
   * @default left out
   */
  readonly source?: string;
  /**
   * The maximum number of delivery attempts per alert, 1 to 10. The client cancels a delivery after three minutes even
   * if attempts remain.
   * @default {4}
   */
  readonly attempts?: number;
  /**
   * The timeout of one attempt in milliseconds, 100 to 60000. Standard Webhooks recommends 15 to 30 s.
   * @default {15000}
   */
  readonly timeoutMs?: number;
}

/** The validated options, with defaults applied and secrets decoded. */
export interface WebhookSettings {
  readonly url: string;
  readonly secrets: readonly Uint8Array<ArrayBuffer>[];
  readonly source: string | undefined;
  readonly attempts: number;
  readonly timeoutMs: number;
}

/** The minimum and maximum length of a secret, as Standard Webhooks specifies. */
const SECRET_BYTES: readonly [number, number] = [24, 64];
/** The maximum number of signing secrets. Three are enough for a rotation: the old, the new and a spare. */
const MAX_SECRETS = 3;

const RULES: Rules<WebhookOptions> = {
  secret: {},
  source: { maxLength: 100, default: undefined },
  attempts: { unit: "count", range: [1, 10], default: 4 },
  timeoutMs: { unit: "ms", range: [100, 60_000], default: 15_000 },
};

/** Validates the URL and the options. Throws one `OptionError` that lists every problem. */
export function readWebhook(url: string | URL, options: WebhookOptions): WebhookSettings {
  // Strings are never quoted: a URL often contains a token, and the secret may have been passed in the wrong option.
  const inspector = new Inspector(hideTexts);
  const given = typeof options === "object" ? { ...options } : {};
  const { secret, ...settings } = inspector.group<Required<WebhookOptions>>(
    "webhook",
    given,
    RULES,
  );
  const address = readUrl(url) ?? "";
  if (address === "") {
    inspector.refuse(
      "webhook.url",
      url,
      "an https: URL without a user (http: on this machine only)",
    );
  }
  const secrets = readSecrets(secret) ?? [];
  if (secrets.length === 0) {
    const allowed = `"whsec_" and 24 to 64 bytes in base64, or a list of 1 to ${MAX_SECRETS}`;
    inspector.refuse("webhook.secret", secret, allowed);
  }
  inspector.finish();
  return { url: address, secrets, ...settings };
}

function readUrl(given: unknown): string | undefined {
  let url: URL;
  try {
    url = new URL(String(given));
  } catch {
    return undefined;
  }
  // `fetch` rejects a URL with credentials, and its error message would reveal them.
  if (url.username !== "" || url.password !== "") return undefined;
  if (url.protocol === "https:") return url.href;
  return url.protocol === "http:" && isLoopback(url.hostname) ? url.href : undefined;
}

function isLoopback(hostname: string): boolean {
  return hostname === "[::1]" || /^(?:(?:.+\.)?localhost|127\.\d+\.\d+\.\d+)$/.test(hostname);
}

function readSecrets(given: unknown): Uint8Array<ArrayBuffer>[] | undefined {
  const list: readonly unknown[] = Array.isArray(given) ? given : [given];
  const secrets = list.flatMap((secret) =>
    typeof secret === "string" && secret.startsWith("whsec_") ? secretBytes(secret) ?? [] : []
  );
  const usable = list.length >= 1 && list.length <= MAX_SECRETS && secrets.length === list.length &&
    secrets.every(({ length }) => fits(length, { range: SECRET_BYTES }));
  return usable ? secrets : undefined;
}
