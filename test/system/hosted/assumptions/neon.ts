/** What the stand-in in `test/adapters/connectors/neon/` assumes. Its own answers are the expected ones. */

import { isPoolerAddress, PLANETSCALE_HOST } from "../../../../adapters/connectors/neon/hosts.ts";
import {
  type NeonOptions,
  type NeonTarget,
  readOptions,
} from "../../../../adapters/connectors/neon/options.ts";
import {
  type Answered,
  ANSWERS,
  MAX_BYTES,
  says,
} from "../../../adapters/connectors/neon/proxy/answers.ts";
import { MAX_PARAMETERS } from "../../../adapters/connectors/neon/sql.ts";
import { check, same } from "../../../adapters/contract/check.ts";
import {
  uniqueName,
  withConnection,
  withTable,
} from "../../../adapters/contract/connector/stage.ts";
import {
  assume,
  type Assumptions,
  type Check,
  NotTried,
  post,
  WRONG_PASSWORD,
} from "./assumption.ts";
import { proxyLogin, serverLogin } from "./neon-login.ts";
import { cancels, OF_THE_SERVER } from "./postgres.ts";

interface Body {
  readonly [field: string]: unknown;
  readonly rows?: readonly (readonly unknown[])[];
  readonly fields?: readonly { readonly name: string; readonly dataTypeID: number }[];
  readonly results?: readonly Body[];
}

interface Reply {
  readonly status: number;
  readonly body: Body;
}

const ONE = { query: "select 1", params: [] };

const UNTRIED: Assumptions["untried"] = [
  ["a suspended compute delays the first request", "the run keeps it awake"],
  ["the errors for rate limits, quotas and a full pooler", "other clients would get them too"],
  [
    "the errors for a compute or control plane that is down, and neon:retryable",
    "they need an outage",
  ],
  ["the error for a database that the role may not use", "it needs the server's rights"],
  ["the answers to a cut or cancelled request", "the client has gone by then"],
  ["requests with a JWT", "they need a provider's token"],
  ["the primary's address follows a failover", "it needs the server's rights"],
];

export function neonAssumptions(options: NeonOptions): Assumptions {
  const { target } = readOptions(options);
  // PlanetScale Postgres has the protocols, but not Neon's proxy.
  const ofService = PLANETSCALE_HOST.test(target.host)
    ? [serverLogin(target)]
    : [...proxyErrors(target), ...proxySessions(target), ...proxyLogin(target)];
  return { checks: [...OF_THE_SERVER, ...protocol(target), ...ofService], untried: UNTRIED };
}

function send(
  target: NeonTarget,
  body: object,
  headers: Record<string, string> = {},
): Promise<Reply> {
  const [user, password, database] = [target.user, String(target.password ?? ""), target.database]
    .map(encodeURIComponent);
  const address = target.port === undefined ? target.host : `${target.host}:${target.port}`;
  const search = target.options ? `?options=${encodeURIComponent(target.options)}` : "";
  return post<Body>(target.sqlUrl, {
    "Neon-Connection-String": `postgresql://${user}:${password}@${address}/${database}${search}`,
    "Neon-Raw-Text-Output": "true",
    "Neon-Array-Mode": "true",
    ...headers,
  }, body);
}

function protocol(target: NeonTarget): Check[] {
  return [
    assume("HTTP: a result has values as text, their types, the command and a count", async () => {
      const { status, body } = await send(target, {
        query: "select $1::int4[] as a, null::text as b",
        params: [[1, null]],
      });
      same([status, body.rows, body["command"], body["rowCount"]], [
        200,
        [["{1,NULL}", null]],
        "SELECT",
        1,
      ], "the response");
      same(
        body.fields?.map(({ name, dataTypeID }) => [name, dataTypeID]),
        [["a", 1007], ["b", 25]],
        "the fields",
      );
    }),
    withTable(
      "HTTP: a database error has status 400 and PostgreSQL's fields",
      async ({ run }, table) => {
        // The URL's search_path does not apply to this request.
        const { rows: [row] } = await run("select quote_ident(current_schema()) as schema");
        const query = `insert into ${
          String(row?.["schema"])
        }.${table} values (1, 'a', 1), (1, 'a', 1)`;
        const { status, body } = await send(target, { query, params: [] });
        same([status, body["code"], body["severity"], body["constraint"]], [
          400,
          "23505",
          "ERROR",
          `${table}_pkey`,
        ], "the error");
      },
    ),
    assume("HTTP: a query is a single statement", async () => {
      const { status, body } = await send(target, { query: "select 1; select 2", params: [] });
      same([status, body["code"]], [400, "42601"], "the error");
    }),
    assume("HTTP: headers set a batch's transaction mode", async () => {
      const queries = ["isolation", "read_only", "deferrable"].map((mode) => ({
        query: `show transaction_${mode}`,
        params: [],
      }));
      const { body } = await send(target, { queries }, {
        "Neon-Batch-Isolation-Level": "RepeatableRead",
        "Neon-Batch-Read-Only": "true",
        "Neon-Batch-Deferrable": "true",
      });
      same(
        body.results?.map(({ rows }) => rows?.[0]?.[0]),
        ["repeatable read", "on", "on"],
        "the mode",
      );
    }),
    assume("HTTP: a batch goes on after COMMIT AND CHAIN, in the same mode", async () => {
      const queries = ["select 1", "commit and chain", "show transaction_isolation"]
        .map((query) => ({ query, params: [] }));
      const { body } = await send(target, { queries }, {
        "Neon-Batch-Isolation-Level": "RepeatableRead",
      });
      same(body.results?.[2]?.rows, [["repeatable read"]], "the mode");
    }),
    cancels("HTTP: closing a request cancels its statement", []),
    cancels("WebSocket: a cancel request ends a statement", ["begin"]),
  ];
}

function refuses(what: string, expected: Answered, request: () => Promise<Reply>): Check {
  return assume(`HTTP: ${what} is refused with status ${expected.status}`, async () => {
    const { status, body } = await request();
    const { code, message } = JSON.parse(expected.body) as Body;
    same([status, body["code"], body["message"]], [expected.status, code, message], "the error");
  });
}

function proxyErrors(target: NeonTarget): Check[] {
  const query = (text: string, params: readonly unknown[] = []): Promise<Reply> =>
    send(target, { query: text, params });
  return [
    refuses(
      "a wrong password",
      says(400, `password authentication failed for user '${target.user}'`),
      () => send({ ...target, password: WRONG_PASSWORD }, ONE),
    ),
    refuses(
      "a missing password",
      says(400, "missing authentication credentials: required password"),
      () => send({ ...target, password: "" }, ONE),
    ),
    refuses(
      "an unknown isolation level",
      says(400, "invalid isolation level"),
      () => send(target, { queries: [ONE] }, { "Neon-Batch-Isolation-Level": "None" }),
    ),
    refuses(
      "another path",
      ANSWERS.wrongPath,
      () => send({ ...target, sqlUrl: new URL("absent", target.sqlUrl).href }, ONE),
    ),
    refuses("COPY", ANSWERS.copy, () => query("copy (select 1) to stdout")),
    refuses(`a list of over ${MAX_PARAMETERS} parameters`, ANSWERS.tooManyParameters, () => {
      const params = Array.from({ length: MAX_PARAMETERS + 1 }, () => "1");
      return query(`select 1 in (${params.map((_, i) => `$${i + 1}`).join()})`, params);
    }),
    refuses(
      `a request of over ${MAX_BYTES} bytes`,
      ANSWERS.requestTooLarge,
      () => query("select length($1)", ["x".repeat(MAX_BYTES)]),
    ),
    refuses(
      `a response of over ${MAX_BYTES} bytes`,
      ANSWERS.responseTooLarge,
      () => query("select repeat('x', $1) from generate_series(1, 11)", [MAX_BYTES / 10]),
    ),
    assume("HTTP: a lone surrogate is refused with status 400", async () => {
      same((await query("select $1::text", ["\uD800"])).status, 400, "the status");
    }),
    withConnection("HTTP: an unknown database is refused with status 400", async ({ ground }) => {
      if (isPoolerAddress(target)) throw new NotTried("the pooler would make a pool for it");
      const { status, body } = await send({ ...target, database: uniqueName(ground) }, ONE);
      same([status, body["code"]], [400, "3D000"], "the error");
    }),
  ];
}

function proxySessions(target: NeonTarget): Check[] {
  const isSet = async (
    at: NeonTarget,
    name: string,
    headers?: Record<string, string>,
  ): Promise<boolean> => {
    const { status, body } = await send(at, {
      query: "select current_setting($1, true)",
      params: [name],
    }, headers);
    same(status, 200, "the status");
    return body.rows?.[0]?.[0] === "set";
  };
  return [
    withConnection("HTTP: a setting in the URL does not reach the server", async ({ ground }) => {
      const name = `holdfast.${uniqueName(ground)}`;
      const options = `${target.options ?? ""} -c ${name}=set`.trim();
      check(!await isSet({ ...target, options }, name), "the setting is absent");
    }),
    withConnection("HTTP: a session is reset between requests", async ({ ground }) => {
      if (isPoolerAddress(target)) {
        throw new NotTried("the setting could stay on another client's session");
      }
      const name = `holdfast.${uniqueName(ground)}`;
      const reuse = { "Neon-Pool-Opt-In": "true" };
      const { status } = await send(target, {
        query: "select set_config($1, 'set', false)",
        params: [name],
      }, reuse);
      same(status, 200, "the status");
      check(!await isSet(target, name, reuse), "the setting is gone");
    }),
  ];
}
