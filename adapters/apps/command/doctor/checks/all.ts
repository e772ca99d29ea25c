/**
 * Runs all checks, and sorts the findings by importance.
 *
 * @module
 */

import { type Application, type Inspection, serversIn } from "../facts.ts";
import { type DoctorFinding, type RenderedFinding, renderFinding } from "../finding.ts";
import { type FindingLevel, TEMPLATES } from "../findings/all.ts";
import { nameOfAddress } from "../format.ts";
import { checkBalancers } from "./balancers.ts";
import { checkCommits } from "./commits.ts";
import { checkConnections } from "./connections.ts";
import { checkFailover } from "./failover.ts";
import { membersOf } from "./members.ts";
import { checkReplicas } from "./replicas.ts";
import { checkRoles } from "./roles.ts";
import { checkServer } from "./server.ts";
import { checkReachability } from "./reachability.ts";

const LEVELS: readonly FindingLevel[] = ["problem", "advice", "note"];
const ORDER = Object.keys(TEMPLATES);

/**
 * @param urlFindings the findings about unusable or unchecked URLs
 * @param now the current time, in milliseconds since the Unix epoch
 */
export function findingsOf(
  inspections: readonly Inspection[],
  urlFindings: readonly DoctorFinding[],
  application: Application,
  now: number,
): readonly RenderedFinding[] {
  const members = membersOf(inspections);
  const found = [
    ...urlFindings,
    ...inspections.flatMap(checkReachability),
    // The servers behind one address may yield identical findings, which are reported once.
    ...inspections.flatMap((inspection) =>
      distinct(serversIn(inspection).flatMap((server) => checkServer(server, now)))
    ),
    ...distinct(checkRoles(members)),
    ...checkBalancers(inspections, members),
    ...checkReplicas(members),
    ...checkCommits(members),
    ...checkFailover(members),
    ...checkConnections(members, application),
  ];
  // A server's display name may end in `/database`. Scripts read a finding's `servers` field, so map those names back
  // to plain addresses.
  const addresses = new Map(
    inspections.map(({ urlHost }) => [urlHost.name, nameOfAddress(urlHost.host, urlHost.port)]),
  );
  return found.map((finding) => {
    const servers = finding.servers.map((name) => addresses.get(name) ?? name);
    return renderFinding({ ...finding, servers }, members.platform);
  }).toSorted((a, b) =>
    LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level) ||
    ORDER.indexOf(a.code) - ORDER.indexOf(b.code)
  );
}

function distinct(found: readonly DoctorFinding[]): readonly DoctorFinding[] {
  return [...new Map(found.map((finding) => [JSON.stringify(finding), finding])).values()];
}
