/**
 * Decisions in the stored state. Like the servers (`identity/server-codec.ts`), each is stored as the id of an endpoint,
 * which an earlier release keeps when it writes:
 * `@decided <key's hash> <reason> <number> <time> <system>/<timeline>`, and then perhaps the former history, the fork or `replica`.
 *
 * @module
 */

import type { History } from "../../model/decision.ts";
import { digest } from "../../model/digest.ts";
import { toDecisionReason } from "./read-wire.ts";
import type { SharedEndpoint } from "./state.ts";

const DECISION =
  /^@decided (\w+) (\w+) (\d+) (-?\d+) ([\w-]*\/\d+)(?: ([\w-]*\/\d+)| (\d+)| (replica))?$/;

export function isDecisionId(id: string): boolean {
  return DECISION.test(id);
}

export function decisionIds(endpoints: readonly SharedEndpoint[]): readonly string[] {
  return endpoints.flatMap(({ id, decision }) => {
    if (decision === undefined) return [];
    const { reason, number, at, former, forkedAt = "", isListedAsReplica } = decision;
    const ofBar = isListedAsReplica === true ? "replica" : forkedAt;
    const detail = former === undefined ? ofBar : textOf(former);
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
    const [word, number, at, history = "", former, forkedAt, listedAs] =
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
      ...(listedAs !== undefined && { isListedAsReplica: true }),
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
