/** An assumption is something that a stand-in does because the service is believed to do it. */

import { check } from "../../../adapters/contract/check.ts";
import type { ConnectorCase } from "../../../adapters/contract/connector/mod.ts";

/** A case of the contract, or an assumption. The rules in `contract/connector/case.ts` apply to both. */
export interface Check extends ConnectorCase {
  readonly timeoutMs?: number;
}

export interface Assumptions {
  readonly checks: readonly Check[];
  readonly untried: readonly (readonly [name: string, reason: string])[];
}

/** Thrown with the reason why this database does not allow a check. */
export class NotTried extends Error {}

export const WRONG_PASSWORD = "wrong-on-purpose";

export function assume(name: string, run: () => Promise<void>): Check {
  return { name, run };
}

export function matches(found: unknown, pattern: RegExp, what: string): void {
  check(pattern.test(String(found)), `${what} is "${String(found)}", should match ${pattern}`);
}

/** Sends a request past the connector. A redirect is not followed, because the headers hold the password. */
export async function post<Body>(
  url: string,
  headers: Record<string, string>,
  body: object,
): Promise<{ readonly status: number; readonly body: Body }> {
  const response = await fetch(url, {
    method: "POST",
    headers,
    body: JSON.stringify(body),
    redirect: "manual",
  });
  const { status } = response;
  const json: unknown = await response.json().catch(() => undefined);
  check(json !== undefined, `the response with status ${status} is JSON`);
  return { status, body: json as Body };
}
