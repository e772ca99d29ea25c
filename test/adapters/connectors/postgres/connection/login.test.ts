/** Every method of authentication at a real server, plain and pipelined. */

import { Buffer } from "node:buffer";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { MessageWriter } from "../../../../../adapters/shared/postgres/protocol/frontend.ts";
import { Authentication } from "../../../../../adapters/shared/postgres/protocol/authentication.ts";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import type { Answer } from "../../../../../src/model/result.ts";
import type { Connection, Connector } from "../../../../../src/ports/connector.ts";
import {
  type Cluster,
  startCluster,
  startPooler,
  whyNoCluster,
  whyNoPooler,
  writeOwned,
} from "../../../../support/cluster/mod.ts";
import { CERTIFICATE, KEY } from "../../../../system/workerd/certificate.ts";
import { countRoundTrips } from "../../../../system/workerd/round-trips.ts";
import { openGate, passTo, refuseLogin } from "../gate.ts";
import { int, nul } from "../messages.ts";
import * as other from "../tls-server.ts";
import { connect, TLSSocket } from "node:tls";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PASSWORD = "pässword";
const VERIFIED = { ca: CERTIFICATE };
const HBA = `hostssl all "holdfast test" 127.0.0.1/32 cert
host all by_md5 127.0.0.1/32 md5
host all by_text 127.0.0.1/32 password
host all all 127.0.0.1/32 scram-sha-256
`;

/** Connects and reads as a request's pool does. `answered` is called before the connection is closed. */
async function read(connector: Connector, answered = (): void => {}) {
  const run = (on: Connection) => on.run("select system_user as who", [], { prepare: true });
  const early = new Map<Connection, Promise<Answer>>();
  const connection = await connector.connect({
    timeoutMs: 10_000,
    sendEarly: (opening) => {
      const answer = run(opening);
      answer.catch(() => {});
      early.set(opening, answer);
      return true;
    },
  });
  const { rows } = await (early.get(connection) ?? run(connection));
  answered();
  await connection.close();
  return { who: rows[0]?.["who"], isEarly: early.has(connection), role: connection.toldRole };
}

describe.skipIf(missing)(`the login ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
    const { primary } = cluster;
    await primary.query(`do $$ begin
      create user "holdfast test";
      create user by_scram password '${PASSWORD}';
      create user by_text password '${PASSWORD}';
      set password_encryption = md5;
      create user by_md5 password '${PASSWORD}';
    end $$`);
    writeOwned(join(primary.data, "server.crt"), CERTIFICATE);
    writeOwned(join(primary.data, "server.key"), KEY);
    writeOwned(join(primary.data, "pg_hba.conf"), HBA);
    await primary.query("alter system set ssl = on");
    await primary.query("alter system set ssl_ca_file = 'server.crt'");
    await primary.stop();
    await primary.start();
  });
  afterAll(() => cluster?.stop());

  /** Renewed, so that it knows nothing of earlier tests. */
  const connector = (options: PostgresOptions): Connector =>
    postgres({ url: cluster.primary.url(), user: "by_scram", password: PASSWORD, ...options })
      .renew();

  test.each<[string, PostgresOptions, string, number[]]>([
    ["SCRAM", {}, "scram-sha-256:by_scram", [4, 3]],
    ["MD5", { user: "by_md5" }, "md5:by_md5", [4, 2]],
    ["clear text", { user: "by_text" }, "password:by_text", [4, 2]],
  ])("%s: the second login pipelines the first read", async (_, options, who, expected) => {
    await using trips = await countRoundTrips(cluster.primary.port);
    const to = connector({ ...options, port: trips.port });
    for (const count of expected) {
      trips.count = 0;
      expect(await read(to)).toMatchObject({ who, role: "primary" });
      expect(trips.count).toBe(count);
    }
    await expect(read(connector({ ...options, password: "wrong" })))
      .rejects.toMatchObject({ code: "28P01", phase: "connecting" });
  });

  test("a client certificate authenticates both a plain and a pipelined login", async () => {
    const to = connector({
      user: "holdfast test",
      tls: { ...VERIFIED, cert: CERTIFICATE, key: KEY },
    });
    for (const isEarly of [false, true]) {
      expect(await read(to)).toMatchObject({ who: "cert:CN=holdfast test", isEarly });
    }
  });

  test("channel binding succeeds directly and fails through a TLS-terminating proxy", async () => {
    const url = `${cluster.primary.url()}?channel_binding=require`;
    const to = connector({ url, tls: VERIFIED });
    for (let i = 0; i < 2; i++) expect(await read(to)).toMatchObject({ isEarly: false });
    const ALPNProtocols = ["postgresql"];
    await using gate = await openGate((client) => {
      const near = new TLSSocket(client, {
        isServer: true,
        cert: other.CERTIFICATE,
        key: other.KEY,
        ALPNProtocols,
      });
      const far = connect({
        host: "127.0.0.1",
        port: cluster.primary.port,
        ...VERIFIED,
        ALPNProtocols,
      });
      near.on("error", () => {}).pipe(far).on("error", () => {}).pipe(near);
    });
    const proxied = { port: gate.port, tls: "require", tlsNegotiation: "direct" } as const;
    await read(connector(proxied));
    await expect(read(connector({ ...proxied, url }))).rejects.toThrow(
      "channel binding check failed",
    );
  });

  test.each<PostgresOptions>([
    { user: "by_text", tls: VERIFIED },
    { user: "by_md5", tls: VERIFIED },
    { user: "by_text", tls: "require" },
    { user: "by_scram", tls: "disable" },
    { user: "holdfast test", tls: { rejectUnauthorized: false, cert: CERTIFICATE, key: KEY } },
  ])("channel_binding=require refuses a login that is not bound: %#, $user", async (options) => {
    const url = `${cluster.primary.url()}?channel_binding=require`;
    await expect(read(connector({ url, ...options }))).rejects.toThrow("no password was sent");
  });

  test("channel_binding=require needs no trusted certificate where the login is bound", async () => {
    const url = `${cluster.primary.url()}?channel_binding=require`;
    expect(await read(connector({ url, tls: "require" }))).toMatchObject({ role: "primary" });
  });

  test("a read is pipelined with SCRAM only to a verified server; direct TLS saves a round trip", async () => {
    const second = async (options: PostgresOptions): Promise<number> => {
      await using trips = await countRoundTrips(cluster.primary.port);
      const to = connector({ ...options, port: trips.port });
      await read(to);
      let count = trips.count = 0;
      await read(to, () => count = trips.count);
      return count;
    };
    // What TLS itself takes depends on the versions of OpenSSL.
    const verified = await second({ tls: VERIFIED });
    expect(await second({ tls: VERIFIED, tlsNegotiation: "direct" })).toBe(verified - 1);
    expect(await second({ tls: "require" })).toBe(verified + 1);
    expect(await second({ tls: { ...VERIFIED, checkServerIdentity: () => undefined } })).toBe(
      verified + 1,
    );
  });

  test.each([["28P01", "password 'new'"], ["53300", "connection limit 0"], ["28000", "nologin"]])(
    "a pipelined login is refused with %s like a plain one",
    async (code, change) => {
      const user = `refused_${code.toLowerCase()}`;
      await cluster.primary.query(`create user ${user} password '${PASSWORD}'`);
      const to = connector({ user });
      await read(to);
      await cluster.primary.query(`alter user ${user} ${change}`);
      const plain = await to.connect({ timeoutMs: 10_000 }).catch((error: unknown) => error);
      expect(plain).toMatchObject({ code, phase: "connecting", connection: "broken" });
      await expect(read(to)).rejects.toEqual(plain);
    },
  );

  test("a pipelined login rejects with 57P03 while the server is starting", async () => {
    await using gate = await openGate(passTo(cluster.primary.port));
    const to = connector({ port: gate.port });
    await read(to);
    gate.treatment = refuseLogin("57P03", "the database system is starting up");
    await expect(read(to)).rejects.toMatchObject({ code: "57P03", phase: "connecting" });
  });

  test("a proxy that closes on a pipelined login costs one extra connection, once", async () => {
    await using gate = await openGate((client, of) => {
      client.on("data", (bytes: Buffer) => {
        if (bytes.includes("c=biws") && bytes.includes("select")) client.destroy();
      });
      passTo(cluster.primary.port)(client, of);
    });
    const to = connector({ port: gate.port });
    for (let i = 0; i < 4; i++) expect(await read(to)).toMatchObject({ isEarly: false });
    expect(gate.clients).toHaveLength(5);
  });

  test("a proxy that drops the messages after the password costs one extra connection, once", async () => {
    await using gate = await openGate((client, of) => {
      const emit = client.emit.bind(client);
      client.emit = (event: string, ...told: unknown[]) => {
        const [bytes] = told;
        const isLast = bytes instanceof Buffer && bytes.includes("c=biws");
        return isLast
          ? emit(event, bytes.subarray(0, 1 + bytes.readInt32BE(1)))
          : emit(event, ...told);
      };
      passTo(cluster.primary.port)(client, of);
    });
    const to = connector({ port: gate.port });
    for (let i = 0; i < 4; i++) expect(await read(to)).toMatchObject({ isEarly: false });
    expect(gate.clients).toHaveLength(5);
  });

  test.skipIf(whyNoPooler())(
    "login pipelining stops when a pooler replaces the server at its address",
    async () => {
      await using pooler = await startPooler(cluster, { mode: "transaction" });
      await using gate = await openGate(passTo(cluster.primary.port));
      const to = postgres({ url: cluster.primary.url(), port: gate.port }).renew();
      await read(to);
      gate.treatment = passTo(pooler.port);
      const pooled = { who: `scram-sha-256:${cluster.user}`, role: undefined };
      expect(await read(to)).toMatchObject(pooled);
      expect(await read(to)).toEqual({ ...pooled, isEarly: false });
    },
  );

  test("a login with several hosts pipelines no read", async () => {
    const to = connector({ host: "127.0.0.1,127.0.0.1" });
    for (let i = 0; i < 2; i++) expect(await read(to)).toMatchObject({ isEarly: false });
  });
});

describe("Authentication", () => {
  const begun = () => new Authentication({ user: "u", password: "p", database: "d" }, undefined);
  const request = (type: number, text = "") => Buffer.concat([int(type), Buffer.from(text)]);

  test.each([["A".repeat(24), true], ["A".repeat(32), false], [`${"A".repeat(22)}==`, false]])(
    "a server that appends %s to the nonce is treated as PostgreSQL: %s",
    (added, expected) => {
      const authentication = begun();
      const out = new MessageWriter();
      void authentication.reply(Buffer.concat([int(10), nul("SCRAM-SHA-256")]), out);
      const [, nonce = ""] = String(out.take()).split(",r=");
      void authentication.reply(request(11, `r=${nonce}${added},s=AAAA,i=1`), out);
      expect(authentication.isLikePostgres).toBe(expected);
    },
  );

  test("rejects a GSSAPI request with an error that names GSSAPI", () => {
    expect(() => begun().reply(request(7), new MessageWriter())).toThrow("a login by GSSAPI");
  });

  test.each([
    ["a wrong signature", "r=NONCEx,s=AAAA,i=1", request(12, "v=AAAA"), "SASL_SIGNATURE_MISMATCH"],
    ["no signature", "r=NONCEx,s=AAAA,i=1", request(0), "SASL_SIGNATURE_MISMATCH"],
    ["a refusal", "r=NONCEx,s=AAAA,i=1", request(12, "e=invalid-proof"), "SASL_SIGNATURE_MISMATCH"],
    ["another nonce", "r=x,s=AAAA,i=1", request(0), "PROTOCOL"],
    ["too many iterations", "r=NONCEx,s=AAAA,i=9999999", request(0), "PROTOCOL"],
  ])("refuses a SCRAM server with %s", (_, first, last, code) => {
    const authentication = begun();
    const out = new MessageWriter();
    void authentication.reply(Buffer.concat([int(10), nul("SCRAM-SHA-256")]), out);
    const [, nonce = ""] = String(out.take()).split(",r=");
    expect(() => {
      void authentication.reply(request(11, first.replace("NONCE", nonce)), out);
      void authentication.reply(last, out);
    }).toThrow(expect.objectContaining({ code }));
  });
});
