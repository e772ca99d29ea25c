/**
 * The one package that `doctor` takes besides holdfast: `postgres`.
 *
 * @module
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import type { postgres } from "../../postgres/mod.ts";
import { CommandError, EXIT, type ExitCode } from "../exit-code.ts";
import { manifest } from "../manifest.ts";

/** As `holdfast/postgres` has it. */
export type ConnectorOf = typeof postgres;

/** holdfast's connector; `undefined`: its driver is not installed. */
export async function connector(): Promise<ConnectorOf | undefined> {
  try {
    return (await import("../../postgres/mod.ts")).postgres;
  } catch (error) {
    const { code } = error as { readonly code?: unknown };
    if (code === "ERR_MODULE_NOT_FOUND") return undefined;
    throw error;
  }
}

/**
 * Runs the same command again, with the driver. `npx` installs what it is told to, and no optional peer of it; as before, npm
 * asks whoever sits at a terminal whether it may.
 *
 * @throws an {@link CommandError} with what to type where it was not npx that called
 */
export async function againWithDriver(args: readonly string[]): Promise<ExitCode> {
  const { version, peerDependencies: { postgres: range = "*" } } = manifest();
  const driver = `postgres@${range}`;
  const { npm_execpath: npm = "", npm_config_package: packages = "" } = process.env;
  const isNpx = import.meta.url.includes("/_npx/") && npm.endsWith("npm-cli.js");
  if (!isNpx || packages.includes("postgres@")) {
    throw new CommandError(
      EXIT.usage,
      `doctor needs the package postgres. Run: npm install "${driver}"`,
    );
  }
  const own = packages === "" ? [ownSource(version)] : packages.split("\n");
  const wanted = [...own, driver].map((one) => `--package=${one}`);
  const words = [npm, "exec", ...wanted, "--", "holdfast", ...args];
  const child = spawn(process.execPath, words, { stdio: "inherit" });
  const [code] = await once(child, "exit") as [ExitCode | null]; // the same command's
  return code ?? EXIT.no;
}

/**
 * Where npx has this copy from, as the `package.json` of its cache folder says. For a file or a Git address, the package of
 * the same name in the registry may be another program, and it would get the database URLs.
 */
function ownSource(version: string): string {
  const folder = fileURLToPath(
    import.meta.url.replace(/(?<=\/_npx\/[^/]+\/)node_modules\/.*$/, ""),
  );
  const { dependencies: { holdfast: source = "" } = {} } = JSON.parse(
    readFileSync(resolve(folder, "package.json"), "utf8"),
  ) as { readonly dependencies?: Readonly<Record<string, string>> }; // npm's own format
  if (source.startsWith("file:")) return `file:${resolve(folder, source.slice("file:".length))}`;
  return source.includes(":") ? source : `holdfast@${version}`;
}
