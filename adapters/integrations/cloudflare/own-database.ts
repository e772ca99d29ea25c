/**
 * The coordinator's own database. Clients of other databases may keep their state in the same object, which can neither
 * check nor promote their servers.
 *
 * @module
 */

import type { ClientCommand, ServerName, Snapshot } from "../../../src/model/shared-state.ts";
import {
  type AddressedEndpoint,
  matchServers,
  serverNames,
} from "../../../src/sharing/rules/identity/server-name.ts";
import { stateFor } from "../../../src/sharing/rules/identity/translate-event.ts";
import { withOwnIds } from "../../../src/sharing/rules/identity/translate-snapshot.ts";
import type { Cluster } from "../../../src/sharing/rules/state.ts";

/** Tells the coordinator's servers from others. Where either side names no servers, the ids decide. */
export class OwnDatabase {
  readonly #ids: readonly string[];
  readonly #names: readonly ServerName[] | undefined;

  constructor(members: readonly AddressedEndpoint[]) {
    this.#ids = members.map(({ endpoint }) => endpoint.id);
    this.#names = serverNames(members);
  }

  /** Whether a report or a snapshot is about this database. */
  isSubjectOf({ servers }: { readonly servers?: readonly ServerName[] }): boolean {
    return servers === undefined ||
      servers.some(({ id, server }) =>
        this.#names?.some((one) => server !== "" && one.server === server) ?? this.#ids.includes(id)
      );
  }

  /** This database's part of the state. */
  stateIn(cluster: Cluster): Cluster {
    return stateFor(cluster, { type: "command", command: this.named({ type: "failback" }) });
  }

  /** A command that no client sent means the coordinator's endpoints. */
  named(command: ClientCommand): ClientCommand {
    return { ...(this.#names && { servers: this.#names }), ...command };
  }

  /** The snapshot under the coordinator's ids. */
  translate(snapshot: Snapshot): Snapshot {
    return withOwnIds(snapshot, this.#names);
  }

  /** The command under the coordinator's ids; `undefined`: it is about a server that only its sender knows. */
  commandFor(command: ClientCommand): ClientCommand | undefined {
    const { servers } = command;
    if (!this.isSubjectOf(command)) return undefined;
    if (servers === undefined || this.#names === undefined || command.type === "failback") {
      return command;
    }
    const matches = matchServers(servers, this.#names);
    if (command.type === "failover") {
      const [from, to] = [matches.get(command.from), matches.get(command.to)];
      return from && to && { ...command, from: from.id, to: to.id };
    }
    const own = matches.get(command.endpoint);
    return own && { ...command, endpoint: own.id };
  }
}
