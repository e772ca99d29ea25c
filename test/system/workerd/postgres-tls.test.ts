import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openGate } from "../../adapters/connectors/postgres/gate.ts";
import {
  CERTIFICATE as PRIVATE_CA,
  tlsServer,
} from "../../adapters/connectors/postgres/tls-server.ts";
import { type Cluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { startEncrypted } from "../../package/guide/encrypted.ts";
import { CERTIFICATE, KEY } from "./certificate.ts";
import { bundlePublished } from "./bundle.ts";
import type { Told } from "./orders.ts";
import type { Workerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const IS_ENCRYPTED = "select ssl from pg_stat_ssl where pid = pg_backend_pid()";
const UNREACHED = { origin: "network", phase: "connecting", connection: "broken" };

describe.skipIf(missing)(`postgres() over TLS in workerd ${missing ?? ""}`, () => {
  const folder = mkdtempSync(join(tmpdir(), "holdfast-trust-"));
  let cluster: Cluster;
  let place: Workerd;
  beforeAll(async () => {
    writeFileSync(join(folder, "trusted.pem"), CERTIFICATE);
    // miniflare hands it on to workerd, and looks for it when it is loaded.
    process.env["NODE_EXTRA_CA_CERTS"] = join(folder, "trusted.pem");
    const { startWorkerd } = await import("./workerd.ts");
    place = await startWorkerd({
      entry: { text: await bundlePublished(new URL("postgres-worker.ts", import.meta.url)) },
      objects: ["Keeper"],
    });
    cluster = await startEncrypted(0, { certificate: CERTIFICATE, key: KEY });
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  async function run(options: object, url = cluster.primary.url(), worker = place): Promise<Told> {
    const order = { url, do: "run", text: IS_ENCRYPTED, options };
    const body = JSON.stringify(order);
    return await (await worker.fetch("/request", { method: "POST", body })).json() as Told;
  }

  test.each(["prefer", "require", "verify-ca", "verify-full"])(
    "connect() with %s uses TLS for a host name and for an IP address",
    async (tls) => {
      for (const host of ["localhost", "127.0.0.1"]) {
        expect(await run({ tls, host })).toMatchObject({ value: { rows: [{ ssl: true }] } });
      }
      expect(place.takeLogs()).toEqual([]);
    },
  );

  test("connect() with channel_binding=require relies on the verified certificate", async () => {
    const told = await run({}, `${cluster.primary.url()}?sslmode=require&channel_binding=require`);
    expect(told).toMatchObject({ value: { rows: [{ ssl: true }] } });
  });

  test("connect() with tlsNegotiation: direct falls back to an SSLRequest", async () => {
    const told = await run({ tls: "verify-full", tlsNegotiation: "direct" });
    expect(told).toMatchObject({ value: { rows: [{ ssl: true }] } });
  });

  test.each(["require", "verify-full"])(
    "connect() with %s rejects an untrusted certificate",
    async (tls) => {
      await using gate = await openGate(tlsServer("S", { cancels: [], secured: [] }));
      expect(await run({ tls }, gate.url)).toMatchObject({
        error: { ...UNREACHED, code: "TLS_HANDSHAKE" },
      });
      expect(place.takeLogs().join()).toContain("invalid peer certificate");
    },
  );

  // Local workerd rejects in `startTls`. A deployed Worker opens the socket, and fails its streams (porsager/postgres#1213).
  test("a handshake that fails at the first write has the same advice", async () => {
    const deployed = `{ const builtin = process.getBuiltinModule;
      const fail = () => Promise.reject(new Error("TLS Handshake Failed."));
      const startTls = () => ({
        opened: Promise.resolve(), closed: new Promise(() => {}), close: async () => {},
        readable: new ReadableStream({ type: "bytes" }), writable: new WritableStream({ write: fail }),
      });
      process.getBuiltinModule = (name) => name === "cloudflare:sockets"
        ? { connect: (...args) => ({ ...builtin(name).connect(...args), startTls }) }
        : builtin(name); }`;
    const { startWorkerd } = await import("./workerd.ts");
    const entry = new URL("postgres-worker.ts", import.meta.url);
    await using worker = await startWorkerd({
      entry: { text: await bundlePublished(entry, { banner: { js: deployed } }) },
      objects: ["Keeper"],
    });
    expect(await run({ tls: "require" }, cluster.primary.url(), worker)).toMatchObject({
      error: {
        ...UNREACHED,
        code: "TLS_HANDSHAKE",
        message: expect.stringContaining("use Hyperdrive"),
      },
    });
  });

  test.each([
    { ca: PRIVATE_CA },
    { crl: "a list" },
    { cert: CERTIFICATE, key: KEY },
    { minVersion: "TLSv1.3" },
  ])("connect() refuses a TLS option that workerd would ignore: %#", async (tls) => {
    expect(await run({ tls })).toMatchObject({
      error: {
        ...UNREACHED,
        code: "ERR_OPTION_NOT_IMPLEMENTED",
        message: expect.stringContaining(`tls: { ${Object.keys(tls).join(", ")} }`),
      },
    });
  });

  test.each([{}, { ca: "" }, { ca: [] }, { minVersion: "TLSv1.2" }, { servername: "localhost" }])(
    "connect() accepts %j, which asks for no more than workerd does",
    async (tls) => {
      expect(await run({ tls })).toMatchObject({ value: { rows: [{ ssl: true }] } });
    },
  );

  test("connect() with require fails if the server does not offer TLS", async () => {
    await using gate = await openGate(tlsServer("N", { cancels: [], secured: [] }));
    expect(await run({ tls: "require" }, gate.url)).toMatchObject({
      error: { ...UNREACHED, code: "ERR_TLS_NOT_OFFERED" },
    });
  });

  test("connect() rejects bytes injected before the TLS handshake", async () => {
    await using gate = await openGate(tlsServer("S and more", { cancels: [], secured: [] }));
    expect(await run({ tls: "require" }, gate.url)).toMatchObject({
      error: { ...UNREACHED, code: "PROTOCOL" },
    });
  });

  test("connect() reports a TLS option that workerd does not implement", async () => {
    expect(await run({ tls: { rejectUnauthorized: false } })).toMatchObject({
      error: { ...UNREACHED, code: "ERR_OPTION_NOT_IMPLEMENTED" },
    });
  });
});
