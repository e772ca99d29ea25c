/**
 * Where the URLs name different databases, an endpoint gets no call before it is known to lead to
 * the right one. A name may be a pooler's alias, so what a server reports counts for more than its
 * URL. Equal names in the URLs are trusted until a health check says otherwise.
 *
 * @module
 */

import { shortDigest } from "../model/digest.ts";
import { nameInUrl } from "./doubted-database.ts";
import { isUnasked } from "./first-round.ts";
import { writersOf } from "./rules/members.ts";
import { decidersOf } from "./rules/system-identifier.ts";
import type { TopologyClient, TopologyEndpoint } from "./state.ts";

type ClientOf<E> = Pick<TopologyClient, "topology"> & {
  readonly endpoints: ReadonlyMap<string, E>;
};

/** Marks endpoints that have just been added, if the client's URLs have several names. */
export function requireComparison(
  client: TopologyClient,
  added: Iterable<TopologyEndpoint>,
): void {
  if (!hasSeveralNames(client)) return;
  for (const endpoint of added) endpoint.isUncompared = true;
}

function hasSeveralNames({ endpoints }: TopologyClient): boolean {
  return new Set([...endpoints.values()].flatMap((one) => comparableName(one) ?? [])).size > 1;
}

/** Only PostgreSQL's servers report their database. */
function comparableName(endpoint: TopologyEndpoint): string | undefined {
  return endpoint.connector.dialect === "postgres" ? nameInUrl(endpoint) : undefined;
}

/** Whether the endpoint still has to be compared. Once it has been, only `rules/other-database.ts` can bar it. */
export function awaitsComparison(client: TopologyClient, endpoint: TopologyEndpoint): boolean {
  endpoint.isUncompared &&= !isRightDatabase(client, endpoint);
  return endpoint.isUncompared;
}

function isRightDatabase(client: TopologyClient, endpoint: TopologyEndpoint): boolean {
  if (endpoint.member.isOtherDatabase) return false;
  const reference = referenceOf(client) ?? endpoint;
  const alike = namedAlike(client, reference);
  // The first of several endpoints without a declared role may be a replica with a wrong URL.
  if (alike.includes(endpoint)) return !isGuess(reference) || !othersToAsk(client, alike).length;
  const witness = alike.find(reportedName) ?? alike.find((one) => one.storedDatabase) ?? reference;
  const [own, right] = [endpoint, witness].map(knownDatabase);
  if (own === undefined || right === undefined || own === right) return true;
  return client.topology.databaseReference !== undefined &&
    endpoint.member.database !== undefined && witness.member.database !== undefined;
}

/**
 * The endpoint whose database is the right one. A server that was promoted while the first one is
 * silent is the topology's reference, but only an operator's command makes it this one.
 */
export function referenceOf<E extends TopologyEndpoint>(client: ClientOf<E>): E | undefined {
  const { topology, endpoints } = client;
  const members = writersOf(topology).filter(({ role }) => role !== "foreign");
  const chosen = members.find(({ endpoint: { id }, appointed }) =>
    appointed === true ||
    (id === topology.decision?.id && topology.decision.reason === "commanded")
  );
  const compared = members.find(({ endpoint: { id } }) =>
    id === topology.databaseReference && endpoints.get(id)?.isUncompared === false
  );
  return endpoints.get((chosen ?? compared ?? decidersOf(members)[0])?.endpoint.id ?? "");
}

/** The reference, and the endpoints whose URLs have its name. */
function namedAlike<E extends TopologyEndpoint>({ endpoints }: ClientOf<E>, reference: E): E[] {
  const others = [...endpoints.values()].filter((one) =>
    one !== reference && one.member.role !== "foreign" &&
    comparableName(one) === comparableName(reference)
  );
  return [reference, ...others];
}

function isGuess({ member: { role, endpoint } }: TopologyEndpoint): boolean {
  return role !== "primary" && endpoint.role !== "primary";
}

/** The endpoints of other names that may turn out to be the primary. */
function othersToAsk<E extends TopologyEndpoint>(client: ClientOf<E>, alike: readonly E[]): E[] {
  return [...client.endpoints.values()].filter((one) =>
    !alike.includes(one) && one.member.role === "unknown" && isUnasked(one) && !one.withheldClaim
  );
}

function reportedName({ member, withheldClaim }: TopologyEndpoint): string | undefined {
  return (member.database ?? withheldClaim?.report.database)?.name;
}

/** A hash of the database's name, from the best source. `undefined`: neither the URL nor the server tells it. */
function knownDatabase(endpoint: TopologyEndpoint): string | undefined {
  const reported = reportedName(endpoint);
  if (reported !== undefined) return shortDigest(reported);
  const name = endpoint.member.said ? undefined : comparableName(endpoint);
  return name && (endpoint.storedDatabase ?? shortDigest(name));
}

/** The endpoints whose reports the endpoint's comparison lacks. */
export function lackingReports<E extends TopologyEndpoint>(client: ClientOf<E>, endpoint: E): E[] {
  const reference = referenceOf(client) ?? endpoint;
  const alike = namedAlike(client, reference);
  const candidates = alike.filter(({ member }) =>
    member.endpoint.role === reference.member.endpoint.role
  );
  const others = isGuess(reference) ? othersToAsk(client, alike) : [];
  return [...new Set([endpoint, ...candidates, ...others])].filter((one) => !reportedName(one));
}

/** What the store passes on to new clients, so that they need not wait: hashes of the reported names, by endpoint. */
export function databasesToShare(client: TopologyClient): ReadonlyMap<string, string> {
  const databases = new Map<string, string>();
  if (client.endpoints.size === 1 || !hasSeveralNames(client)) return databases;
  for (const endpoint of client.endpoints.values()) {
    const name = reportedName(endpoint);
    if (name !== undefined) databases.set(endpoint.id, shortDigest(name));
  }
  return databases;
}
