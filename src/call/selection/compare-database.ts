/**
 * A call waits before it goes to an endpoint whose URL names another database than the primary's,
 * until their servers have shown that it is the same (`topology/uncompared-database.ts`).
 *
 * @module
 */

import { NoEndpointError } from "../../errors.ts";
import { requestCheck } from "../../health/probes/requests.ts";
import { describeNow, RANK } from "../../health/server-description.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { lastErrorOf } from "../../health/unavailable-reason.ts";
import { hasTags } from "../../routing/rules/tiers.ts";
import { elsewhere } from "../../routing/select-endpoint.ts";
import { nameInUrl } from "../../topology/doubted-database.ts";
import { whyOtherDatabase } from "../../topology/rules/other-database.ts";
import { SILENCE_MS } from "../../topology/rules/silence-limits.ts";
import {
  awaitsComparison,
  lackingReports,
  referenceOf,
} from "../../topology/uncompared-database.ts";
import { unsent } from "../local-failure.ts";
import { remainingMs } from "../operation.ts";
import { factsOf } from "../prepare-operation.ts";
import type { CallClient, MissingFacts, Operation } from "../state.ts";
import { describeEndpoints } from "../to-error.ts";
import { endedEarly, failUnsent } from "./await-facts.ts";

/** If the comparison takes long or fails, a read that another endpoint may serve goes there. */
export function missingComparison(
  endpoint: HealthEndpoint,
  operation: Operation,
): MissingFacts | undefined {
  const { scope: { client }, tried } = operation;
  if (!awaitsComparison(client, endpoint)) return undefined;
  const hasOther = elsewhere(client, { ...operation, tried: [...tried, endpoint.id] });
  return compare([endpoint], operation, hasOther);
}

/**
 * A read whose tags ask only for endpoints of another database wants that database's rows. So it
 * is refused, and does not fall back to other endpoints, also while the comparison is open.
 */
export function missingForTags(client: CallClient, operation: Operation): MissingFacts | undefined {
  const { work, preference: { mode, tags, source }, pinnedConnection } = operation;
  const wantsPrimary = mode.startsWith("primary") && source !== "pinned";
  if (work !== "read" || wantsPrimary || pinnedConnection?.lease) return undefined;
  const all = [...client.endpoints.values()];
  if (!all.some((one) => one.isUncompared || one.member.isOtherDatabase)) return undefined;
  const matches = tags.map((set) => all.filter(({ member }) => hasTags(member, set)));
  const preferred = matches.find(({ length }) => length > 0);
  if (!preferred?.[0]) return undefined;
  if (preferred.every(({ member }) => member.isOtherDatabase)) {
    throw otherDatabaseError(preferred[0], operation);
  }
  const named = matches.flat().filter(({ member }) => !member.isOtherDatabase);
  const isOpen = named.every((one) =>
    one.member.role !== "foreign" && awaitsComparison(client, one)
  );
  return isOpen ? compare(named, operation, false) : undefined;
}

function otherDatabaseError({ id, member }: HealthEndpoint, operation: Operation): Error {
  const why = whyOtherDatabase(operation.scope.client.topology, member);
  return new NoEndpointError(
    `The tags of this read name the endpoint "${id}", which gets no calls, because ${why}. ` +
      "To read from that database, give it a client of its own: connect(url). " +
      "Otherwise correct the database's name in the URL",
    factsOf(operation),
  );
}

/** Waits until one of the endpoints is compared, or the health checks that could do it have ended. */
function compare(
  endpoints: readonly HealthEndpoint[],
  operation: Operation,
  hasOther: boolean,
): MissingFacts {
  const { scope, scope: { client }, now } = operation;
  const [first] = endpoints as readonly [HealthEndpoint];
  const isSettled = (): boolean =>
    endpoints.some((one) => one.member.role === "foreign" || !awaitsComparison(client, one));
  const lacking = (): HealthEndpoint[] => [
    ...new Set(endpoints.flatMap((one) => lackingReports(client, one))),
  ];
  const leftMs = remainingMs(operation, now);
  return {
    lacks: "role",
    limitMs: hasOther ? Math.min(SILENCE_MS.read.connecting, leftMs / 2) : leftMs,
    request(wake) {
      // The monitor and the circuit breaker decide when a server that is down is asked again.
      const asked = lacking().filter((one) => describeNow(client, one).rank < RANK.down);
      const checks = Promise.all(asked.map(async (one) => {
        await requestCheck(scope, one);
        if (isSettled()) wake();
      }));
      scope.keep(checks);
      return checks;
    },
    review(end): undefined {
      const isCutShort = end === "aborted" || end === "closed";
      if (!isCutShort && isSettled()) return;
      if (!isCutShort && hasOther) return void (operation.tried = [...operation.tried, first.id]);
      const doubt = explainDoubt(client, first, lacking());
      const isRefused = lacking().some((one) => lastErrorOf(one)?.kind === "misconfigured");
      const error = end === "done"
        ? unsent(isRefused ? "misconfigured" : "unavailable", doubt)
        : endedEarly(operation, end, doubt);
      failUnsent(first, operation, error);
    },
  };
}

function explainDoubt(
  client: CallClient,
  endpoint: HealthEndpoint,
  silent: readonly HealthEndpoint[],
): string {
  const reference = referenceOf(client) ?? endpoint;
  const lacks = silent.length > 0
    ? `an answer of ${describeEndpoints(client, silent)}`
    : "a primary";
  return `The URL of "${endpoint.id}" names the database "${nameInUrl(endpoint)}", and that of ` +
    `"${reference.id}" names "${
      nameInUrl(reference)
    }". To tell whether they are the same, holdfast needs ${lacks}. ` +
    "Write the same name in all URLs, or remove an endpoint that is gone";
}
