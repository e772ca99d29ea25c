/**
 * The servers in messages and in the stored state.
 *
 * Earlier releases drop unknown fields when they write, but keep an unknown endpoint for an hour. So each row of the table
 * of servers is stored as an endpoint with nothing but an id: `@server <server> <database> <key's hash> <id>`.
 *
 * @module
 */

import { decisionIds, isDecisionId, withDecisions } from "../decision-codec.ts";
import { isRecordId, recordIds, recordsIn } from "../record-codec.ts";
import { type KnownServer, MAX_CHANGES } from "../../../model/shared-state.ts";
import {
  field,
  type Fields,
  fieldsOf,
  isId,
  readBy,
  readCount,
  readId,
  readList,
  REQUIRED,
  type Schema,
} from "../read-json.ts";
import { ASSIGNED, toCluster } from "../read-state.ts";
import {
  type Cluster,
  MAX_ALERTS,
  MAX_ASSIGNMENTS,
  MAX_ENDPOINTS,
  MAX_SERVERS,
  type StoredServer,
} from "../state.ts";
import { keysInUse, MAX_LISTS } from "./register.ts";
import { digest } from "../../../model/digest.ts";

const ROW = /^@server (\w{0,13}) (\d{1,3}) (\w{0,13}) (.*)$/s;

/** The parsed message, with the servers that the received value names. */
export function withServers<T>(message: T, received: unknown): T {
  const list = field(fieldsOf(received) ?? {}, "servers");
  const servers = readList(list, MAX_SERVERS, SERVER, "id");
  return message === undefined || servers.length === 0 ? message : { ...message, servers };
}

const SERVER: Schema<KnownServer> = {
  id: [readId, REQUIRED],
  server: [
    (name) => typeof name === "string" && /^\w{0,13}$/.test(name) ? name : undefined,
    REQUIRED,
  ],
  database: [readCount, 0],
};

/** The state as it is written. */
export function toStored(cluster: Cluster): object {
  const { servers = [], alerts, changes, ...rest } = cluster;
  const rows = servers.map(({ server, database, key, id }) => {
    const head = `@server ${server} ${database}`;
    const whole = `${head} ${key === id ? "" : digest(key)} ${id}`;
    return isId(whole)
      ? { id: whole }
      : { id: `${head} ${digest(key)} `, ...(key === id ? {} : { longId: id }) };
  });
  const records = recordIds(alerts, changes).map((id) => ({ id }));
  const decisions = decisionIds(rest.endpoints).map((id) => ({ id }));
  const endpoints = rest.endpoints.map((endpoint) => ({ ...endpoint, decision: undefined }));
  return { ...rest, endpoints: [...endpoints, ...rows, ...decisions, ...records] };
}

function itemsOf(fields: Fields, name: string, limit: number): readonly unknown[] {
  const value = field(fields, name);
  return Array.isArray(value) ? value.slice(0, limit) : [];
}

function textOf(entry: unknown, name: string): string {
  return readId(field(fieldsOf(entry) ?? {}, name)) ?? "";
}

/** The state that was written; `undefined`: it is unusable. */
export function fromStored(value: unknown): Cluster | undefined {
  const fields = fieldsOf(value) ?? {};
  const entries = itemsOf(
    fields,
    "endpoints",
    2 * MAX_ENDPOINTS + MAX_SERVERS + MAX_ALERTS + MAX_CHANGES,
  );
  const rows = entries.filter((one) => ROW.test(textOf(one, "id")));
  const endpoints = entries.filter((one) => {
    const id = textOf(one, "id");
    return !ROW.test(id) && !isRecordId(id) && !isDecisionId(id);
  });
  const read = toCluster({ ...fields, endpoints });
  if (read === undefined) return undefined;
  const ids = entries.map((one) => textOf(one, "id"));
  const plain = { ...read, endpoints: withDecisions(read.endpoints, ids), ...recordsIn(ids) };
  if (rows.length === 0) return plain;
  const others = itemsOf(fields, "otherAssignments", MAX_ASSIGNMENTS).flatMap((one) =>
    readBy(ASSIGNED, one) ?? []
  );
  const cluster = plain.assignment ? { ...plain, otherAssignments: others } : plain;
  const keys = keysInUse(cluster);
  const servers = readList<StoredServer>(rows, MAX_SERVERS, (row) => toRow(row, keys), "key");
  return { ...cluster, servers, lists: itemsOf(fields, "lists", MAX_LISTS).filter(isId) };
}

function toRow(row: unknown, keys: readonly string[]): StoredServer {
  const [, server = "", database, hash = "", shortId] = ROW.exec(textOf(row, "id")) ?? [];
  const id = shortId || textOf(row, "longId");
  // Where nothing is stored under the key, any unused key will do.
  const key = hash === "" ? id : keys.find((one) => digest(one) === hash) ?? hash;
  return { id: id || key, server, database: Number(database), key };
}
