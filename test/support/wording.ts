/**
 * Parts of messages that several test files need, because no code, path or identifier tells the case from a similar one.
 * Every other message has its wording asserted in the one test file that is nearest to its source.
 *
 * @module
 */

export const WORDING = {
  copyIsRunning: "A COPY is running",
  copySourceWasRead: "was read before",
  failoverIsDone: "is the primary now",
  newerStoreFormat: "a newer version of holdfast",
  noRequest: "There is no request here",
  otherSessionSettings: "role and settings of its session",
  primaryStillReplicates: "still receives changes",
  rolesAreUnknown: "Not every endpoint could be asked for its role",
  rolledBackAtCommit: "rolled back, not committed",
  suspectedOfCrash: "it may be the cause",
  useHandler: "run its statements in a handler",
  waitedForConnection: "while the call waited for a connection",
} as const;
