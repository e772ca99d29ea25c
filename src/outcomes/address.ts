/**
 * The address of an endpoint in the statistics, and in the message of an error.
 *
 * @module
 */

import type { Connector } from "../ports/connector.ts";

/**
 * ` at host:port`, to follow the endpoint's quoted id or its role in a list. Empty if the address is unknown, or if the
 * id has it, as that of one of several hosts does.
 */
export function atAddress(
  endpoint: { readonly id: string; readonly connector: Connector } | undefined,
  connector: Connector | undefined = endpoint?.connector,
): string {
  const { hosts = [], urls = hosts } = connector?.serverAddress ?? {};
  const all = [...new Set(urls.map(hostAndPort))];
  const isShown = all.length > 0 && !all.some((one) => endpoint?.id.includes(one));
  return isShown ? ` at ${all.join().replaceAll(" ", "%20")}` : "";
}

/** Removes what `atAddress` has added to a message: a remote caller is not told internal addresses. */
export function withoutAddresses(message: string): string {
  return message.replace(/ at (?<=(?:ndpoint "[^"]*"|\(\w+) at )\S*\w/g, "");
}

/** The server's `host:port`, or the name of its binding. In an invalid URL, a part of the password may pass for the host. */
export function addressOf({ serverAddress, problems = [] }: Connector): string | undefined {
  if (problems.length > 0 || serverAddress?.urls?.length === 0) return undefined;
  return serverAddress?.hosts.map(hostAndPort).join();
}

function hostAndPort(address: string): string {
  const [, scheme, host = ""] = /^(\w+):\/\/([^/?#]*)/.exec(address) ?? [];
  if (scheme) return /:\d+$/.test(host) ? host : `${host}:${/[ps]s$/.test(scheme) ? 443 : 80}`;
  return address.replace(/^(\/.*):(\d+)$/, "$1/.s.PGSQL.$2").replace(
    /^([^[/]*:.*)(:\d+)$/,
    "[$1]$2",
  );
}
