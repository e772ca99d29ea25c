/**
 * Says what a failover would do, so that an operator can confirm it. That depends on the servers' state, and on what the
 * connections to them allow.
 *
 * @module
 */

import type { EndpointStats, Holdfast, Stats } from "../../../mod.ts";
import {
  type FailoverMethod,
  failoverMethod,
  replicaAheadOf,
} from "../../../src/operator-abilities.ts";
import type { FailoverPreview } from "../../shared/api-format/operator.ts";
import { elapsed } from "../../shared/api-format/servers.ts";

/** `from` and `to` are ids of `stats`, which has to be recent. */
export async function previewFailover(
  db: Holdfast,
  stats: Stats,
  from: EndpointStats,
  to: EndpointStats,
): Promise<FailoverPreview> {
  const method = await failoverMethod(db, from.id, to.id);
  const isLeftBehind = to.role === "outdated" && method !== "choice";
  const obstacle = obstacleOf(to) ??
    (isLeftBehind && from.health !== "down"
      ? `${to.id} is outdated, and lacks writes of ${from.id}. Make it follow ${from.id} first.`
      : undefined);
  if (obstacle !== undefined) return { obstacle, steps: [], risks: [], isLossless: false };
  const others = stats.endpoints.filter((one) =>
    one !== from && one !== to && one.role === "replica" && one.access === "readWrite"
  );
  const preview = describeFailover(method, from, to, others.map(({ id }) => id));
  // While the primary writes, the replicas' positions are of different moments.
  const ahead = from.health === "down" && method !== "choice"
    ? replicaAheadOf(db, to.id)
    : undefined;
  const warnings = [
    ...isLeftBehind ? [`${to.id} is outdated: all writes since the last failover are lost.`] : [],
    ...ahead === undefined
      ? []
      : [`${ahead} has changes that ${to.id} lacks. Promote ${ahead} to keep them.`],
  ];
  return { ...preview, risks: [...warnings, ...preview.risks] };
}

function obstacleOf(to: EndpointStats): string | undefined {
  const { id } = to;
  if (to.access === "readOnly") return `${id} is declared read-only. Choose another replica.`;
  if (to.draining) return `${id} is being removed. Choose another replica.`;
  if (to.loginError !== undefined) {
    return `${id} refuses logins (${to.loginError}). Mend that, or choose another replica.`;
  }
  if (to.health === "down") return `${id} does not answer. Start it, or choose another replica.`;
  return to.circuit === "isolated"
    ? `${id} is isolated, and would get no calls as the primary. Release it first.`
    : undefined;
}

/** `replicas`: the ids of the other replicas. */
export function describeFailover(
  method: FailoverMethod,
  from: Pick<EndpointStats, "id" | "health">,
  to: Pick<EndpointStats, "id" | "lagMs" | "replicationStopped">,
  replicas: readonly string[],
): FailoverPreview {
  const [old, next] = [from.id, to.id];
  const isDown = from.health === "down";
  const others = new Intl.ListFormat("en-GB").format(replicas);
  const ifOthers = (sentence: string): string[] => replicas.length > 0 ? [sentence] : [];
  const barOld = `${old} gets no calls until you make it a replica of ${next}.`;
  const lost = `Writes that ${old} has not sent to ${next} are lost.${lagSentence(to)}`;
  const lossy = (steps: string[], risks: string[]) => ({ steps, risks, isLossless: false });
  switch (method) {
    case "cluster":
      if (isDown) {
        return lossy([
          `The replicas are disconnected from ${old}, which is down.`,
          ...ifOthers(`${others} will replicate from ${next}.`),
          `${next} is promoted, and gets the waiting writes.`,
          barOld,
        ], [
          `Writes that ${old} has sent to no replica are lost, unless replication is synchronous.${
            lagSentence(to)
          }`,
        ]);
      }
      return {
        steps: [
          "New writes wait; open transactions can finish.",
          `${next} catches up with ${old}, and is promoted.`,
          ...ifOthers(`${others} will replicate from ${next}.`),
          `Writes go to ${next}.`,
          barOld,
        ],
        risks: [
          `No data is lost as long as ${old} is reachable. If the switchover fails before ${next} is promoted, ${old} remains the primary.`,
        ],
        isLossless: true,
      };
    case "promotion":
      return lossy([`${next} is promoted, and gets the writes.`, barOld], [
        isDown
          ? `${lost} This connection cannot fence ${old}: if it starts again, it runs as a second primary.`
          : `${old} is running, and this connection cannot stop its writes or wait for them: stop ${old} first. ${lost}`,
        ...ifOthers(
          `This connection cannot repoint replicas. ${others} will stay with ${old}, and get no calls until you point primary_conninfo at ${next}.`,
        ),
      ]);
    case "routing":
      return lossy([`holdfast sends the writes to ${next}, in place of ${old}.`], [
        `No server is changed. Writes fail unless your platform makes ${next} the primary.`,
      ]);
    case "choice":
      return lossy([`${next} runs as a primary already, and gets the writes.`, barOld], [
        `${old} and ${next} have different histories: rows that only ${old} has are lost.`,
      ]);
  }
}

function lagSentence(
  { id, lagMs, replicationStopped }: Pick<EndpointStats, "id" | "lagMs" | "replicationStopped">,
): string {
  if (lagMs === undefined) return ` The lag of ${id} is unknown.`;
  const stopped = replicationStopped ? ", and has stopped replicating" : "";
  return lagMs < 1_000 && !replicationStopped
    ? ` ${id} was up to date when last measured.`
    : ` ${id} is at most ${elapsed(lagMs)} behind${stopped}.`;
}
