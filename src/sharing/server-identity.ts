/**
 * A client's access to its store: each request names the servers behind the client's ids, and each answer is translated
 * to those ids. A store that knows no servers, such as an earlier release's coordinator, goes by the ids.
 *
 * @module
 */

import { inBackground } from "../async/background.ts";
import type { ServerName, Snapshot } from "../model/shared-state.ts";
import type { LeasingStore, Store, StoreTerms } from "../ports/store.ts";
import { readSnapshot } from "./rules/codec.ts";
import { databasesOf, serverNames } from "./rules/identity/server-name.ts";
import { withOwnIds } from "./rules/identity/translate-snapshot.ts";
import { merge } from "./rules/merge.ts";
import { isLeasing, isStrong } from "./shared-state.ts";
import type { SharedState, SharingClient } from "./state.ts";

function namesOf({ endpoints }: SharingClient): readonly ServerName[] | undefined {
  return serverNames(
    [...endpoints.values()].map(({ member: { endpoint }, connector }) => ({ endpoint, connector })),
  );
}

/** What all clients call the endpoint's server. */
export function serverOf(client: SharingClient, id: string): string {
  return namesOf(client)?.find((one) => one.id === id)?.server || id;
}

/** The store, as this client uses it. Its methods never run in the context of a request. */
export function withServerNames(
  client: SharingClient,
  store: Store,
): Store & Partial<Pick<LeasingStore, "command" | "lease" | "unlease">> {
  function exchange<T>(message: T, send: (named: T) => Promise<Snapshot>): Promise<Snapshot> {
    const servers = namesOf(client);
    const sent = inBackground(
      client.runtime,
      () => send(servers ? { ...message, servers } : message),
    );
    return servers ? Promise.resolve(sent).then((answer) => translated(client, answer)) : sent;
  }
  function onLease<R extends { readonly name: string }, T>(request: R, send: (named: R) => T): T {
    return inBackground(
      client.runtime,
      () => send({ ...request, name: leaseName(client, request.name) }),
    );
  }
  // A client never claims a trial: the store grants one in a snapshot.
  return {
    name: store.name,
    consistency: store.consistency,
    sync: (report, terms) =>
      exchange(report, (named) => store.sync(named, withTranslatedRead(client, terms))),
    ...(isStrong(store) && {
      command: (command, terms) => exchange(command, (named) => store.command(named, terms)),
    }),
    ...(isLeasing(store) && {
      lease: (request) => onLease(request, (named) => store.lease(named)),
      unlease: (request) => onLease(request, (named) => store.unlease(named)),
    }),
  };
}

function withTranslatedRead(
  client: SharingClient,
  terms: StoreTerms | undefined,
): StoreTerms | undefined {
  if (!terms?.onRead || namesOf(client) === undefined) return terms;
  return { ...terms, onRead: (snapshot) => terms.onRead?.(translated(client, snapshot)) };
}

function translated(client: SharingClient, answer: Snapshot): Snapshot {
  const snapshot = readSnapshot(answer);
  const { sharedState } = client;
  if (!snapshot || !sharedState) return answer;
  const last = sharedState.untranslated;
  if (last?.origin !== snapshot.origin || last.version <= snapshot.version) {
    sharedState.untranslated = snapshot;
  }
  return withOwnIds({ ...answer, ...snapshot }, namesOf(client));
}

/** Each database has leases of its own. The first one shares them with earlier releases. */
export function leaseName(client: SharingClient, name: string): string {
  const [database = 1] = databasesOf(
    namesOf(client) ?? [],
    client.sharedState?.untranslated?.servers ?? [],
  );
  return database === 1 ? name : `${name}-${database}`;
}

/** Translates the last snapshot again, after the client's endpoints have changed. */
export function translateAgain(client: SharingClient, sharedState: SharedState): void {
  const { cached, untranslated } = sharedState;
  if (!cached || !untranslated?.servers) return;
  sharedState.cached = merge(cached, withOwnIds(untranslated, namesOf(client)), cached.takenAt);
}
