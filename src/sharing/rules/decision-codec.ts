/**
 * Decisions in the stored state. Like the servers (`identity/server-codec.ts`), each is stored as the id of an endpoint,
 * which an earlier release keeps when it writes:
 * `@decided <key's hash> <reason> <number> <time> <system>/<timeline>`, and then the former history or the fork, if any.
 *
 * @module
 */

import type { History } from "../../model/decision.ts";
import { digest } from "./identity/server-name.ts";
import { toDecisionReason } from "./read-wire.ts";
import type { SharedEndpoint } from "./state.ts";

const DECISION = /^@decided (\w+) (\w+) (\d+) (-?\d+) ([\w-]*\/\d+)(?: ([\w-]*\/\d+)| (\d+))?$/;

export function isDecisionId(id: string): boolean {
  return DECISION.test(id);
}

export function decisionIds(endpoints: readonly SharedEndpoint[]): readonly string[] {
  return endpoints.flatMap(({ id, decision }) => {
    if (decision === undefined) return [];
    const { reason, number, at, former, forkedAt = "" } = decision;
    const detail = former === undefined ? forkedAt : textOf(former);
    return `@decided ${digest(id)} ${reason} ${number} ${at} ${textOf(decision)} ${detail}`
      .trimEnd();
  });
}

/** The endpoints with the decisions among the stored ids. */
export function withDecisions(
  endpoints: readonly SharedEndpoint[],
  ids: readonly string[],
): readonly SharedEndpoint[] {
  const rows = new Map(ids.map((id) => DECISION.exec(id)).map((row) => [row?.[1], row]));
  return endpoints.map((endpoint) => {
    const [word, number, at, history = "", former, forkedAt] =
      rows.get(digest(endpoint.id))?.slice(2) ?? [];
    const reason = toDecisionReason(word);
    if (reason === undefined) return endpoint;
    const decision = {
      ...historyIn(history),
      reason,
      number: Number(number),
      at: Number(at),
      ...(former !== undefined && { former: historyIn(former) }),
      ...(forkedAt !== undefined && { forkedAt: Number(forkedAt) }),
    };
    return { ...endpoint, decision };
  });
}

function textOf({ system = "", generation }: History): string {
  return `${system}/${generation}`;
}

function historyIn(text: string): History {
  const [system, generation] = text.split("/");
  return { system: system || undefined, generation: Number(generation) };
}
