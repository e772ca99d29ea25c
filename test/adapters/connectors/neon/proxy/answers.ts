/**
 * The errors of Neon's proxy. Paths are below `proxy/src` of neondatabase/neon (6a35a3e9f1), and `tokio-postgres2` is
 * its PostgreSQL client. `serverless/sql_over_http.rs` chooses the status and writes the JSON.
 *
 * ```ts
 * double.fault = { kind: "answer", ...ANSWERS.noCompute };
 * ```
 */

/** What is sent back. */
export interface Answered {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The limit of a request and of a response (`binary/proxy.rs`). */
export const MAX_BYTES: number = 10 * 1024 * 1024;

const OPTIONAL_FIELDS =
  "detail hint position internalPosition internalQuery where table column schema dataType constraint file line routine";

/** The JSON of an error. Absent fields are as in the response quoted in neondatabase/neon#11975. */
export function refused(status: number, fields: object): Answered {
  const { name: _name, length: _length, ...given } = fields as Record<string, unknown>;
  for (const name of OPTIONAL_FIELDS.split(" ")) given[name] ??= null;
  return json(status, { code: "", severity: "", ...given });
}

export function json(status: number, value: unknown): Answered {
  return { status, headers: { "content-type": "application/json" }, body: JSON.stringify(value) };
}

/** `neon:retryable` is not in the public source. Its values are those of responses that applications quote. */
export function says(status: number, message: string, isRetryable?: boolean): Answered {
  return refused(status, { message, "neon:retryable": isRetryable });
}

function fatal(status: number, code: string, message: string): Answered {
  return refused(status, { severity: "FATAL", code, message });
}

export const ANSWERS = {
  // `compute/mod.rs`
  noCompute: says(500, "Couldn't connect to compute node", true) as Answered,
  // `control_plane/errors.rs`
  controlPlane: says(500, "Control plane request failed", true) as Answered,
  wakeRateLimit: says(500, "Too many connections attempts") as Answered,
  noPermit: says(
    500,
    "Failed to acquire permit to connect to the database. Too many database connection attempts are currently ongoing.",
    false,
  ) as Answered,
  // `control_plane/messages.rs`
  maintenance: says(
    500,
    "Control plane request failed: endpoint is temporarily unavailable. Check your quotas and/or contact our support.",
  ) as Answered,
  disabled: says(500, "Control plane request failed: endpoint is disabled") as Answered,
  // As applications quote it. The public source would send 500.
  quota: says(
    402,
    "Your project has exceeded the data transfer quota. Upgrade your plan to increase limits.",
    true,
  ) as Answered,
  // `auth/mod.rs`
  loginRateLimit: says(
    500,
    "Too many connections to this endpoint. Please try again later.",
  ) as Answered,
  // `auth/backend/jwt.rs`
  noAuthRules: says(
    400,
    "failed to fetch auth rules: Control plane request failed: timed out",
  ) as Answered,
  // `serverless/backend.rs`. The second follows `send_request` too, so the statement may have run.
  deadInPool: says(500, "pooled connection closed at inconsistent state") as Answered,
  lostLocalProxy: says(500, "could not establish h2 connection") as Answered,
  // `serverless/backend.rs`: PostgreSQL or PgBouncer refuses the proxy's login.
  startingUp: fatal(500, "57P03", "the database system is starting up") as Answered,
  noPrivilege: fatal(500, "42501", 'permission denied for database "shop"') as Answered,
  poolerFull: fatal(500, "08P01", "no more connections allowed (max_client_conn)") as Answered,
  // `serverless/error.rs`
  bodyCut: says(
    400,
    "could not read the HTTP request body: error reading a body from connection",
  ) as Answered,
  requestTooLarge: says(413, `request is too large (max is ${MAX_BYTES} bytes)`) as Answered,
  // `serverless/mod.rs`
  wrongPath: json(400, "query is not supported") as Answered,
  // `serverless/sql_over_http.rs`. For a request with a JWT it encodes the JSON of a 5xx twice.
  responseTooLarge: says(507, `response is too large (max is ${MAX_BYTES} bytes)`) as Answered,
  cancelled: json(400, {
    message: "Query cancelled, connection was terminated",
    code: "08P01",
  }) as Answered,
  fullWithJwt: json(500, fatal(500, "53300", "sorry, too many clients already").body) as Answered,
  // `tokio-postgres2/src/{error/mod,query}.rs`. The first is quoted in neondatabase/serverless#47.
  lostCompute: says(400, "connection closed") as Answered,
  tooManyParameters: says(
    400,
    "error encoding message to server: value too large to transmit",
  ) as Answered,
  copy: says(400, "unexpected message from server") as Answered,
};
