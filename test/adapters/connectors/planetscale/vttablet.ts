/**
 * The error messages of Vitess. Paths are those of github.com/vitessio/vitess, below go/vt unless they begin with go/.
 */

/** vtgate names the shard in every error on the way to a tablet (`NewShardError` in vtgate/tabletgateway.go). */
function ofShard(text: string): string {
  return `target: app.-.primary: ${text}`;
}

/** As in planetscale/database-js#103. gRPC has no name for CLUSTER_EVENT, and prints `Code(17)` (vitessio/vitess#9754). */
export function ofTablet(code: string, text: string): string {
  return ofShard(`vttablet: rpc error: code = ${code} desc = ${text}`);
}

/** `VtRpcErrorCode` in go/mysql/sqlerror/sql_error.go, for the numbers that the tests meet. */
const RPC_CODES: Readonly<Record<string, readonly number[]>> = {
  Aborted: [1213],
  AlreadyExists: [1050, 1062],
  Canceled: [2013],
  "Code(17)": [1290],
  DeadlineExceeded: [1205],
  FailedPrecondition: [1242, 1264, 1451, 1452],
  InvalidArgument: [1048, 1136, 1193, 1292, 1366, 1406, 1690],
  NotFound: [1054, 1146],
  PermissionDenied: [1044, 1045, 1227],
  ResourceExhausted: [1021, 1037, 1038, 1040, 1041, 1114, 1135, 1153, 1203, 1206, 1226],
  Unavailable: [1053, 2002, 2003, 2006, 3168],
};

/** An error of MySQL as vttablet passes it on (planetscale/database-js#103, #185). */
export function ofMysql(errno: number, text: string, sqlState = "HY000"): string {
  const code = Object.keys(RPC_CODES).find((name) => RPC_CODES[name]?.includes(errno)) ?? "Unknown";
  return ofTablet(code, `${text} (errno ${errno}) (sqlstate ${sqlState}) (CallerID: app)`);
}

/** The message for an error of mysql2. */
export function errorOf(error: unknown, query: string): string {
  const { errno = 2013, sqlState, sqlMessage = String(error) } = error as {
    errno?: number;
    sqlState?: string;
    sqlMessage?: string;
  };
  // vtgate parses first, so a syntax error has no shard and no number (studie-tech/TheNinjaRPG#181).
  if (errno === 1064) {
    const [, rest = "", token = ""] = / near '((\w*).*)' at line/s.exec(sqlMessage) ?? [];
    const position = query.lastIndexOf(rest) + token.length + 1;
    return `syntax error at position ${position}${token && ` near '${token}'`}`;
  }
  const normalized = query.replaceAll(/'[^']*'/g, ":vtg1");
  // For a reset socket mysql2 has Node's negative number, where a tablet reports a lost connection.
  const number = errno < 0 ? 2013 : errno;
  return `${ofMysql(number, sqlMessage, sqlState)}: Sql: "${normalized}", BindVars: {REDACTED}`;
}

/**
 * Whether vtgate ends the transaction: after two codes of a tablet (`endAction` in vtgate/scatter_conn.go), after
 * VT15001 (vitessio/vitess#17669), and after any COMMIT or ROLLBACK (vtgate/tx_conn.go).
 */
export function rollsBack(message: string, query: string): boolean {
  return /code = (?:ResourceExhausted|Aborted) |VT15001/.test(message) ||
    /^(?:commit|rollback)$/i.test(query);
}

/**
 * Whether vtgate marks the session, and refuses all statements until a ROLLBACK (vitessio/vitess#17669). That includes a
 * write outside a transaction, for which it begins one itself (`insideTransaction` in vtgate/plan_execute.go).
 */
export function awaitsRollback(message: string, query: string): boolean {
  return message.includes("VT15001") && !/^(?:commit|rollback)$/i.test(query);
}

/** vterrors/code.go */
export const ROLLBACK_AWAITED =
  "VT09032: previous transaction failed. Issue a ROLLBACK to resolve the failure.";

/** PlanetScale's limit on the rows of one statement (bruin-data/ingestr#864). */
export const MAX_ROWS = 100_000;

/** The transaction killer (planetscale.com/docs/vitess/troubleshooting/errors). */
export const TRANSACTION_KILLED: string = ofTablet(
  "Aborted",
  "transaction 1700000000000001: ended at 2026-01-01 00:00:00.000 UTC (exceeded timeout: 20s) (CallerID: app)",
);

/** A tablet has found no connection for BEGIN (`createConn` in vttablet/tabletserver/tx_pool.go). */
export const TRANSACTION_POOL_FULL: string = ofTablet(
  "ResourceExhausted",
  "transaction pool connection limit exceeded",
);

/** Messages by name. Tests use those in `Name` one by one. */
type Messages<Name extends string> = Readonly<Record<Name, string> & Record<string, string>>;

/** Errors of one statement, of which nothing is kept. */
export const STATEMENT_ERRORS: Messages<"syntax" | "rowsRead" | "rowsChanged" | "sortMemory"> = {
  // sqlparser/token.go
  syntax: "syntax error at position 12 near 'rank'",
  // vtgate/vindexes/vschema.go
  table: "table connection not found",
  // vterrors/code.go
  column: "VT03019: column timeout not found",
  unsupported: "VT12001: unsupported: correlated subquery",
  // vtgate/executor.go
  payload: "query payload size above threshold",
  // vtgate/scatter_conn.go
  rowsInMemory: "in-memory row count exceeded allowed limit of 100000",
  // vitessio/vitess#9448
  rowsRead: ofTablet("Aborted", "Row count exceeded 100000 (errno 10001) (sqlstate HY000)"),
  // `execDMLLimit` in vttablet/tabletserver/query_executor.go, which rolls back
  rowsChanged: ofTablet("Aborted", "caller id: app: row count exceeded 100000"),
  // go/mysql/sqlerror/sql_error.go
  messageSize: ofTablet(
    "ResourceExhausted",
    "grpc: trying to send message larger than max (70000000 vs. 67108864)",
  ),
  // MySQL's error reference
  sortMemory: ofMysql(
    1038,
    "Out of sort memory, consider increasing server sort buffer size",
    "HY001",
  ),
  temporaryTable: ofMysql(1114, "The table '/tmp/#sql1_8_0' is full"),
  packet: ofMysql(1153, "Got a packet bigger than 'max_allowed_packet' bytes", "08S01"),
};

const NOT_BUFFERED =
  "failed to automatically buffer and retry failed request during failover. original err (type=<nil>): <nil>";

/**
 * vtgate has found no tablet (`withRetry` in vtgate/tabletgateway.go, and vtgate/buffer/buffer.go). It also reports these
 * for its own second try, after a tablet has died with the statement.
 */
export const NO_TABLET: Messages<"reparent" | "inconsistent"> = {
  reparent: ofShard("primary is not serving, there may be a reparent operation in progress"),
  olderReparent: ofShard("primary is not serving, there is a reparent operation in progress"),
  resharding: ofShard("current keyspace is being resharded"),
  noTablet: ofShard(
    `no healthy tablet available for 'keyspace:"app" shard:"-" tablet_type:PRIMARY'`,
  ),
  inconsistent: ofShard(
    "inconsistent state detected, primary is serving but initially found no available tablet",
  ),
  noTabletConnection: ofShard('VT14003: no connection for tablet alias:{cell:"a" uid:1}'),
  bufferFull: ofShard(`${NOT_BUFFERED}: primary buffer is full`),
  evicted: ofShard(`${NOT_BUFFERED}: buffer full: request evicted for newer request`),
};

/** Refusals while a shard changes its primary. The statement has not reached MySQL. */
export const REFUSALS: Messages<"notServing" | "mysqlDown" | "inTransaction"> = {
  // `withRetry` reports this only if no try has failed before
  noConnection: ofShard("VT14002: no available connection"),
  // discovery/healthcheck.go
  tabletDown: ofShard('tablet: cell:"a" uid:1 is either down or nonexistent'),
  // `StartRequest` in vttablet/tabletserver/state_manager.go
  notServing: ofTablet("Code(17)", "operation not allowed in state NOT_SERVING"),
  shuttingDown: ofTablet("Code(17)", "operation not allowed in state SHUTTING_DOWN"),
  demoted: ofTablet("FailedPrecondition", "wrong tablet type: PRIMARY, want: REPLICA or []"),
  // vtgate/plan_execute.go retries this while MoveTables switches traffic
  movedTable: ofTablet("FailedPrecondition", "disallowed due to rule: enforce denied tables"),
  // grpc-go, internal/transport/http2_client.go
  dial: ofTablet(
    "Unavailable",
    'connection error: desc = "transport: Error while dialing: dial tcp: connect: connection refused"',
  ),
  // go/mysql/client.go
  mysqlDown: ofMysql(2002, "net.Dial(/vt/socket/mysql.sock) to local server failed"),
  // planetscale.com/docs/vitess/troubleshooting/errors
  noGateway: "unavailable: vtgate connection error: no endpoints, after 1 attempts",
  // vitessio/vitess#17669: the number wraps the tablet's error
  inTransaction: `VT15001: ${ofTablet("Code(17)", "operation not allowed in state NOT_SERVING")}`,
};

/** Errors after which the statement may have run. */
export const INTERRUPTED: Messages<"cancelled" | "reset"> = {
  // Go's context package
  cancelled: "context canceled",
  // grpc-go, internal/transport/http2_client.go
  reset: ofTablet(
    "Unavailable",
    "error reading from server: read tcp: read: connection reset by peer",
  ),
  // vttablet/tabletserver/connpool/dbconn.go: the kill can come after the commit
  olderTimeout: ofTablet(
    "Canceled",
    "(errno 2013) due to context deadline exceeded, elapsed time: 30s, killing query ID 58",
  ),
  timeout: ofTablet(
    "Canceled",
    "(errno 3024) (sqlstate HY000): Query execution was interrupted, maximum statement execution time exceeded, elapsed time: 30s, killing query ID 58",
  ),
  // vttablet/tabletserver/query_list.go: a demoted primary ends what still runs
  terminated: ofTablet(
    "Canceled",
    "QueryList.TerminateAll(), elapsed time: 3s, killing connection ID 58",
  ),
  // go/mysql/query.go
  mysqlLost: ofMysql(2013, "EOF"),
};
