import { afterEach, describe, expect, test } from "vitest";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { ConnectDeadline } from "../../../../../adapters/shared/postgres/connecting/connect-deadline.ts";
import { openSocket } from "../../../../../adapters/connectors/postgres/connection/socket.ts";
import {
  isLoopback,
  planTls,
  TLS_MODES,
} from "../../../../../adapters/shared/postgres/config/tls.ts";
import { until } from "../../../../support/cluster/mod.ts";
import { type Gate, openGate } from "../gate.ts";
import { CERTIFICATE, type Seen, tlsServer } from "../tls-server.ts";

describe("planTls()", () => {
  test("planTls() defaults to verified TLS, and to no TLS for local hosts", () => {
    const secure = { on: true, orClear: false, options: { rejectUnauthorized: true } };
    for (const host of ["db.example", "10.0.0.5", "::2", "128.0.0.1", "localhost.example"]) {
      expect(isLoopback(host)).toBe(false);
      expect(planTls(undefined, host, false)).toMatchObject(secure);
    }
    for (const host of ["localhost", "a.localhost", "127.0.0.1", "127.9.9.9", "::1", "/var/run"]) {
      expect(isLoopback(host)).toBe(true);
      expect(planTls(undefined, host, false)).toEqual({ on: false });
    }
  });

  test("planTls() allows a plaintext fallback only with prefer on loopback", () => {
    for (const mode of TLS_MODES) {
      for (const host of ["db.example", "127.0.0.1"]) {
        const plan = planTls(mode, host, false);
        const orClear = plan.on && plan.orClear;
        expect([mode, host, orClear]).toEqual([
          mode,
          host,
          mode === "prefer" && host !== "db.example",
        ]);
      }
    }
  });

  test("planTls() verifies the host, and sends no SNI name for an IP address", () => {
    expect(planTls("verify-full", "db.example", false)).toMatchObject({
      options: { host: "db.example", servername: "db.example" },
    });
    const { options } = planTls("verify-full", "10.0.0.5", false) as { options: object };
    expect(options).toEqual({ host: "10.0.0.5", rejectUnauthorized: true });
  });

  test("planTls() with verify-ca skips the host name check only if a CA is given", () => {
    expect(planTls("verify-ca", "db.example", false)).toEqual(
      planTls("verify-full", "db.example", false),
    );
    const named = planTls("verify-ca", "db.example", false, { ca: CERTIFICATE });
    expect(named).toHaveProperty("options.checkServerIdentity");
  });
});

describe("connect() over TLS", () => {
  let gate: Gate | undefined;
  let seen: Seen;
  afterEach(() => gate?.[Symbol.asyncDispose]());

  async function connect(answer: string, options: Omit<PostgresOptions, "url">) {
    seen = { cancels: [], secured: [] };
    gate = await openGate(tlsServer(answer, seen));
    return await postgres({ url: gate.url, ...options }).connect({ timeoutMs: 10_000 });
  }

  test.each(["prefer", "require"] as const)(
    "connect() with %s accepts a self-signed certificate",
    async (tls) => {
      await (await connect("S", { tls })).close();
      expect(new Set(seen.secured)).toEqual(new Set([true]));
    },
  );

  test.each(["verify-ca", "verify-full"] as const)(
    "connect() with %s rejects a self-signed certificate",
    async (tls) => {
      await expect(connect("S", { tls })).rejects.toMatchObject({
        origin: "network",
        phase: "connecting",
        code: "DEPTH_ZERO_SELF_SIGNED_CERT",
      });
    },
  );

  test("connect() with a custom CA verifies the certificate and its host name", async () => {
    const wrongName = connect("S", { tls: { ca: CERTIFICATE } });
    await expect(wrongName).rejects.toMatchObject({ code: "ERR_TLS_CERT_ALTNAME_INVALID" });
    await gate?.[Symbol.asyncDispose]();
    await (await connect("S", { tls: { ca: CERTIFICATE, host: "db.test" } })).close();
    expect(seen.secured).not.toContain(false);
  });

  test("connect() with direct negotiation starts TLS without an SSLRequest", async () => {
    const tls = { ca: CERTIFICATE, host: "db.test" };
    await (await connect("direct", { tls, tlsNegotiation: "direct" })).close();
    expect(seen.secured).not.toContain(false);
  });

  test("connect() with direct negotiation sends nothing to a server without ALPN", async () => {
    const connecting = connect("direct without ALPN", { tls: "require", tlsNegotiation: "direct" });
    await expect(connecting).rejects.toMatchObject({ code: "ERR_TLS_ALPN", phase: "connecting" });
    expect(seen.secured).toEqual([]);
  });

  test("connect() falls back to plaintext only with prefer", async () => {
    for (const tls of ["require", "verify-ca", "verify-full", {}] as const) {
      await expect(connect("N", { tls })).rejects.toMatchObject({ code: "ERR_TLS_NOT_OFFERED" });
      expect(seen.secured).toEqual([]);
      await gate?.[Symbol.asyncDispose]();
    }
    await (await connect("N", { tls: "prefer" })).close();
    expect(new Set(seen.secured)).toEqual(new Set([false]));
  });

  test("connect() with prefer rejects a remote server without TLS", async () => {
    gate = await openGate(tlsServer("N", { cancels: [], secured: [] }));
    const deadline = new ConnectDeadline({ timeoutMs: 10_000 });
    const tls = planTls("prefer", "db.example", false);
    const opened = openSocket(
      { host: "127.0.0.1", port: gate.port, keepAliveMs: 0, tls },
      deadline,
    );
    await expect(opened).rejects.toMatchObject({ code: "ERR_TLS_NOT_OFFERED" });
    deadline.stop();
  });

  test("connect() rejects bytes injected before the TLS handshake", async () => {
    await expect(connect("S and more", { tls: "require" })).rejects.toMatchObject({
      code: "PROTOCOL",
    });
  });

  test("destroy() sends the cancel request over TLS", async () => {
    const connection = await connect("S", { tls: "require" });
    const running = connection.run("select 1", [], { prepare: true });
    connection.destroy();
    await expect(running).rejects.toMatchObject({ code: "CONNECTION_DESTROYED" });
    await until(() => seen.cancels.length > 0, { what: "the cancel to arrive" });
    expect(seen.cancels).toEqual([7]);
    expect(seen.secured).not.toContain(false);
  });
});
