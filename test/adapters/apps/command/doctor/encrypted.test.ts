/** A server with TLS, whose certificate nobody here knows. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { encryptionOf } from "../../../../../adapters/apps/command/doctor/collect/encryption.ts";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";
import { CERTIFICATE } from "../../../connectors/postgres/tls-server.ts";
import { type Cluster, until, whyNoCluster, writeOwned } from "../../../../support/cluster/mod.ts";
import { startEncrypted } from "../../../../package/guide/encrypted.ts";
import { examined } from "./run-doctor.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`holdfast doctor and certificates ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let folder: string;
  beforeAll(async () => {
    cluster = await startEncrypted(0);
    folder = mkdtempSync(join(tmpdir(), "holdfast-doctor-"));
    writeFileSync(join(folder, "ca.pem"), CERTIFICATE);
  });
  afterAll(async () => {
    rmSync(folder, { recursive: true, force: true });
    await cluster?.stop();
  });

  /** By the name that the certificate is for, or another one. */
  const urlOf = (host: string, rest = ""): string =>
    `postgres://${cluster.user}@${host}:${cluster.primary.port}/postgres?hostaddr=127.0.0.1${rest}`;

  test("reports an unknown CA and a wrong host name, which the advised URL options fix", async () => {
    const unknown = await examined(urlOf("db.test"));
    expect([unknown.exitCode, unknown.open]).toEqual([3, ["certificate-authority"]]);
    const [command = ""] = unknown.findings[0]?.commands ?? [];
    const advised = command.replace("?", "&").replace("ca.pem", join(folder, "ca.pem"));
    expect((await examined(urlOf("db.test", advised))).open).toEqual([]);
    const misnamed = await examined(urlOf("other.test", advised));
    expect([misnamed.exitCode, misnamed.open]).toEqual([3, ["certificate-name"]]);
    const [second = ""] = misnamed.findings[0]?.commands ?? [];
    const checked = second.replace("?", "&").replace("ca.pem", join(folder, "ca.pem"));
    expect((await examined(urlOf("other.test", checked))).open).toEqual([]);
  });

  test("advises a working pg_hba.conf line for a rejected login, and reports required TLS", async () => {
    const file = join(cluster.primary.data, "pg_hba.conf");
    const admin = `host all postgres,${cluster.user} 127.0.0.1/32 trust\n`;
    const allow = async (line: string): Promise<void> => {
      writeOwned(file, `${admin}${line}\n`);
      await cluster.primary.query("select pg_reload_conf()");
    };
    await cluster.primary.query("create role app login");
    await allow("");
    const app = urlOf("db.test", `&sslrootcert=${join(folder, "ca.pem")}`).replace(
      `${cluster.user}@`,
      "app@",
    );
    const openTo = async (url: string) => (await examined(url)).open;
    await until(async () => (await openTo(app)).includes("not-allowed"), { what: "the new rules" });
    const [line = ""] = (await examined(app)).findings[0]?.commands ?? [];
    expect(line).toBe("hostssl postgres app 127.0.0.1/32 scram-sha-256");
    await allow(line.replace("scram-sha-256", "trust"));
    await until(async () => (await openTo(app)).length === 0, { what: "app to be let in" });
    expect(await openTo(`${app}&sslmode=disable`)).toEqual(["tls-demanded"]);
  });

  test("returns the certificate's verification state and expiry for each sslmode", async () => {
    const seenBy = (rest: string) =>
      encryptionOf(readOptions(urlOf("db.test", rest)).target.address, 10_000);
    const expiresAt = Date.UTC(2126, 9, 30, 12, 20, 9);
    const ca = `&sslrootcert=${join(folder, "ca.pem")}`;
    expect(await seenBy(`&sslmode=verify-full${ca}`)).toEqual({
      isOn: true,
      checked: "yes",
      expiresAt,
    });
    const untrusted = { checked: "untrusted", expiresAt };
    expect(await seenBy("&sslmode=require")).toEqual({ isOn: true, ...untrusted });
    expect(await seenBy("&sslmode=disable")).toEqual({ isOn: false, ...untrusted });
    await cluster.primary.query("alter system set ssl = off");
    await cluster.primary.query("select pg_reload_conf()");
    await until(async () => (await seenBy("&sslmode=disable")).checked === "none", {
      what: "a server without TLS to be known as one",
    });
  });
});
