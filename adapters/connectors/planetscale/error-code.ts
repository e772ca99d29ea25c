/**
 * Finds the code of an error in its message, because the API's own code is `UNKNOWN` even for a duplicate key
 * (planetscale/database-js#103, #185). A message may quote a value, so phrases count only at its start or outside quotes.
 * Paths are those of Vitess's repository.
 *
 * @module
 */

/** The status codes of vtrpc.proto by number, from 1. gRPC prints the last two as `Code(17)` and `Code(18)`. */
const RPC_CODES: readonly string[] =
  ("CANCELED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED " +
    "RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE " +
    "DATA_LOSS UNAUTHENTICATED CLUSTER_EVENT READ_ONLY").split(" ");

/** MySQL's "unknown error", which Vitess uses for errors without a MySQL number. */
const UNKNOWN_ERRNO = "1105";

/** The code of a refusal that ends when the shard has a primary again. */
const REFUSED = "CLUSTER_EVENT";

/**
 * vtgate has found no tablet for a try. Outside a transaction it tries again after a tablet was lost, and these messages
 * replace the error of the earlier try (`withRetry` in tabletgateway.go, buffer/buffer.go).
 */
const NO_TABLET = new RegExp(
  "(?:^|: |desc = )(?:primary is not serving|current keyspace is being resharded|no healthy tablet available|" +
    "inconsistent state detected|no connection for tablet|failed to automatically buffer|primary buffer is full|" +
    "buffer full: request evicted|destination shard is missing|context was canceled before failover)",
  "i",
);

/**
 * Refusals before the statement reaches MySQL, whose own codes also stand for a lost response or a wrong statement:
 * of vtgate before its first try (tabletgateway.go, discovery/healthcheck.go), of a tablet (state_manager.go), of gRPC's
 * connect, and of PlanetScale's gateway (planetscale.com/docs/vitess/troubleshooting/errors).
 */
const REFUSAL = new RegExp(
  "(?:^|: |desc = )(?:no available connection|tablet.{0,200} is either down or nonexistent|" +
    "operation not allowed in state|(?:wrong|invalid) tablet type|disallowed due to rule: enforce denied tables|" +
    'connection error: desc = "transport: Error while dialing|vtgate connection error: no (?:healthy )?endpoints)',
  "i",
);

/** A failure between PlanetScale's gateway, vtgate and a tablet, in the words of Go and gRPC. */
const TRANSPORT =
  /connection (?:error|reset|refused|closed|lost)|(?:lost|invalid|bad|network) connection|\bEOF\b|broken pipe|i\/o timeout|timed out|transport\b|unavailable|internal (?:server )?error/i;

/**
 * vtgate has hundreds of messages for a statement that it cannot plan or evaluate, and only the newer ones have a
 * number (vitess.io/docs/reference/errors/query-serving). These are their usual words.
 */
const REJECTION =
  /^VT(?:0[3-9]|1[0-2])|\b(?:not (?:found|allowed|supported|unique|an?|map|parse|evaluate)|cannot|can't|does(?: not|n't)|unknown (?!error)\w+|unsupported|invalid|incorrect|illegal|ambiguous|duplicate|missing|expected|empty|denied|disabled|must|should|out of range|overflows|too (?:many|long|large|big)|different number|no (?:database|keyspace)|syntax)\b/i;

/**
 * Returns MySQL's error number, or else a status code of Vitess.
 *
 * @param isReply whether the response has status 200, as the errors of Vitess do
 */
export function errorCodeOf(
  message: string,
  given: string | undefined,
  isReply: boolean,
): string | undefined {
  // vtgate parses before MySQL does. The code is the one that MySQL has for a syntax error.
  if (message.startsWith("syntax error at position ")) return rpcCodeOf(given) ?? "1064";
  // The statement counts as refused only if all shards refused it.
  const codes = linesOf(message).map((line) => codeOfLine(line, given, isReply));
  return codes.every((code) => code === REFUSED)
    ? REFUSED
    : codes.findLast((code) => code !== REFUSED);
}

/** Whether the message speaks only of vtgate's last try, so that an earlier one may have run the statement. */
export function mayHideEarlierTry(message: string): boolean {
  return linesOf(message).some((line) => NO_TABLET.test(withoutQuoted(line)));
}

/** Each shard that failed adds a line. */
function linesOf(message: string): string[] {
  return message.split(/\n(?=target: )/);
}

function withoutQuoted(line: string): string {
  return line.replace(/(?<!\w)'[^]*'/, "''");
}

function codeOfLine(line: string, given: string | undefined, isReply: boolean): string | undefined {
  // An earlier number could be part of a quoted value.
  const [, errno] = [...line.matchAll(/\(errno (\d+)\) \(sqlstate \w{5}\)/g)].at(-1) ?? [];
  if (errno !== undefined && errno !== UNKNOWN_ERRNO) return errno;
  const text = withoutQuoted(line);
  if (NO_TABLET.test(text) || REFUSAL.test(text)) return REFUSED;
  // A tablet that stops serving kills what still runs, which is no fault of the statement (query_list.go).
  if (text.includes("QueryList.TerminateAll()")) return "UNAVAILABLE";
  if (text.includes("statement with a replica target")) return "READ_ONLY";
  const [, ofTablet] = /rpc error: code = (\S+) desc = /.exec(text) ?? [];
  const named = rpcCodeOf(ofTablet) ?? rpcCodeOf(given) ?? rpcCodeOf(/^(\w+): /.exec(text)?.[1]);
  if (named !== undefined || !isReply) return named ?? errno;
  if (/context (?:deadline exceeded|canceled)|execution was interrupted/.test(text)) {
    return "CANCELED";
  }
  // vtgate names the shard in each error on the way to a tablet (`NewShardError`).
  const isOfShard = /target: |vttablet: /.test(text);
  const isLost = TRANSPORT.test(text) && !/^VT0|not found/.test(text);
  if (isLost || (isOfShard && ofTablet === undefined)) return errno;
  return !isOfShard && REJECTION.test(text) ? "INVALID_ARGUMENT" : "UNKNOWN";
}

/** Normalizes `AlreadyExists` (gRPC), `already_exists` (Connect) and `Code(6)`. `UNKNOWN` says nothing. */
function rpcCodeOf(text = ""): string | undefined {
  const code = RPC_CODES[Number(/^Code\((\d+)\)$/.exec(text)?.[1]) - 1] ??
    text.replaceAll(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
  return code !== "UNKNOWN" && RPC_CODES.includes(code) ? code : undefined;
}
