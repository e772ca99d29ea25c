/**
 * Which connections of an endpoint lead to a primary that was replaced, and from when on their answers are in doubt.
 *
 * @module
 */

/** What is known of the last time that an endpoint's server was replaced as the primary. */
export interface Replacement {
  readonly learnedAt: number;
  /** The names of both servers (`RoleReport.server`), as far as they are known. */
  readonly oldServer: string | undefined;
  readonly newServer: string | undefined;
  /** A connection that was bound to its server by this time does not lead to the new primary. */
  readonly boundBy: number;
  /** Whether the endpoint as a whole lost the role. Otherwise its address has moved, at a time that is not known. */
  readonly isWhole: boolean;
  /** Whether it was a switchover: the new primary took over with all commits. */
  readonly isPlanned: boolean;
  /** Whether the old primary refused writes or connections before the news. A frozen one has not stopped. */
  readonly hadStopped: boolean;
}

/**
 * How long an answer may be in transit that a server sent before it stopped. Linux sends a lost segment again after 200 ms,
 * and once more after another 400.
 */
const IN_TRANSIT_MS = 1_000;

/**
 * From when on an answer on a connection is in doubt; `Infinity`: it does not lead to the replaced primary.
 *
 * At once, if that server may still commit. What a stopped one has sent was committed before it was replaced, like any
 * earlier answer. A connection that is only suspected gets the same time: a pooler may have held its statement back for the
 * new primary.
 *
 * @param server the name of the connection's server, if it knows that
 * @param boundAt since when its statements go to the same server
 */
export function inDoubtFrom(
  { learnedAt, oldServer, newServer, boundBy, isWhole, hadStopped }: Replacement,
  server: string | undefined,
  boundAt: number,
): number {
  if (server !== undefined && server === newServer) return Infinity;
  const isOld = server !== undefined && server === oldServer;
  if (!isOld && boundAt > boundBy) return Infinity;
  return (isOld || isWhole) && !hadStopped ? learnedAt : learnedAt + IN_TRANSIT_MS;
}
