/**
 * The `endpoints` option: checked and normalised.
 *
 * @module
 */

import {
  declaredId,
  type Endpoint,
  LISTED,
  parseRole,
  ROLE_WORDS,
  type Tags,
} from "../model/endpoint.ts";
import type { Connector, ConnectorProblem } from "../ports/connector.ts";
import type { ConfiguredEndpoint } from "../client/settings.ts";
import type { Dialect } from "../model/statement.ts";
import { at, Inspector, type Rule } from "../ports/inspector.ts";
import type { Member } from "../model/topology.ts";
import { type ComparedEndpoint, refuseDifferences } from "./differing-options.ts";
import { RULES } from "./generated/rules.ts";

/** More endpoints than this are a mistake and no replication group. */
const MAX_ENDPOINTS = 100;

/** Ids and names appear in errors and events. A URL there would reveal its password. */
export const NAME: Rule = {
  maxLength: 100,
  test: (name) => typeof name === "string" && !/:\/\/|:.*@/.test(name),
  allowed: "a string of 1 to 100 characters that is not a URL",
  isRequired: true,
  default: "",
};

/** Reads the list of endpoints. Problems are added to the inspector. */
export function readEndpoints(inspector: Inspector, value: unknown): ConfiguredEndpoint[] {
  if (!Array.isArray(value) || value.length === 0 || value.length > MAX_ENDPOINTS) {
    inspector.refuse("endpoints", value, `a list of 1 to ${MAX_ENDPOINTS} endpoints`);
    return [];
  }
  const endpoints = value.map((given: unknown, i) =>
    readEndpoint(inspector, `endpoints[${i}]`, given)
  );
  if (endpoints.length > 1) refuseConflicts(inspector, endpoints);
  // An endpoint without a declared role may turn out to be the primary.
  if (endpoints.every(({ endpoint }) => endpoint.role === "replica")) {
    const allowed = "a primary, or an endpoint without a role";
    inspector.add("endpoints", "replicas only", allowed);
  }
  return endpoints;
}

function refuseConflicts(inspector: Inspector, all: readonly ConfiguredEndpoint[]): void {
  const endpoints = all.map(({ endpoint }) => endpoint);
  endpoints.forEach(({ id }, i) => {
    if (id === "" || endpoints.findIndex((other) => other.id === id) === i) return;
    inspector.refuse(`endpoints[${i}].id`, id, "a unique id");
  });
  const compared = all.map(({ endpoint: { id }, connector }) => ({ id, connector }));
  compared.forEach(({ connector }, i) =>
    refuseDifferences(inspector, `endpoints[${i}]`, connector, compared.slice(0, i))
  );
  const primaries = endpoints.filter((one) => one.role === "primary" && one.access === "readWrite");
  if (primaries.length > 1) {
    const value = `${primaries.length} primaries (${primaries.map(({ id }) => id).join(", ")})`;
    inspector.add(
      "endpoints",
      value,
      "at most one primary. Omit a role that you are unsure of, and holdfast detects it",
    );
  }
  const dialects = new Set(
    all.map(({ connector }) => connector?.dialect).filter((d) => typeof d === "string"),
  );
  if (dialects.size > 1) {
    const allowed = "one SQL dialect. All endpoints must belong to the same database";
    inspector.add("endpoints", [...dialects].join(" and "), allowed);
  }
}

function readEndpoint(inspector: Inspector, path: string, value: unknown): ConfiguredEndpoint {
  const given = inspector.group<Endpoint & ConfiguredEndpoint>(path, value, {
    ...RULES.endpoint,
    id: NAME,
  });
  const { id, role: word, weight, tags, promotable, pooler, connector, maxConnections } = given;
  const role = typeof word === "string" ? parseRole(word) : undefined;
  if (word !== undefined && role === undefined) inspector.word(`${path}.role`, word, ROLE_WORDS);
  return {
    endpoint: {
      id,
      role: role?.role,
      access: role?.access ?? "readWrite",
      weight,
      tags: tags === undefined ? {} : readTags(inspector, `${path}.tags`, tags),
      promotable,
      ...(pooler && { pooler }),
      ...(LISTED in Object(value) && { isListed: true }),
    },
    connector: readConnector(inspector, `${path}.connector`, connector),
    maxConnections,
  };
}

/** Reads a set of tags: texts by name. */
export function readTags(inspector: Inspector, path: string, value: unknown): Tags {
  const given = inspector.record(path, value);
  const tags: Record<string, string> = {};
  for (const [key, tag] of Object.entries(given)) {
    if (typeof tag === "string") tags[key] = tag;
    else inspector.refuse(at(path, key), tag, "a string");
  }
  return tags;
}

function readConnector(inspector: Inspector, path: string, value: unknown): Connector {
  const connector = value as Partial<Connector> | null | undefined;
  if (typeof connector?.connect !== "function") {
    inspector.refuse(path, value, 'a connector, such as postgres(url) from "holdfast/postgres"');
  } else {
    inspector.word(`${path}.dialect`, connector.dialect, ["postgres", "mysql"]);
  }
  const problems: unknown = connector?.problems;
  for (const problem of Array.isArray(problems) ? problems as Partial<ConnectorProblem>[] : []) {
    const { path: where, value: shown, allowed } = problem ?? {};
    if (typeof where !== "string" || typeof shown !== "string" || typeof allowed !== "string") {
      inspector.refuse(`${path}.problems`, problem, "a list of { path, value, allowed }");
    } else {
      inspector.add(where === "" ? path : `${path}.${where}`, shown, allowed);
    }
  }
  return value as Connector;
}

/** Reads an endpoint that is added to present ones. Throws one `OptionError` with every problem. */
export function readAddedEndpoint(
  options: unknown,
  { endpoints, dialect }: {
    readonly endpoints: ReadonlyMap<string, ComparedEndpoint & { readonly member: Member }>;
    readonly dialect: Dialect;
  },
): ConfiguredEndpoint {
  const inspector = new Inspector();
  const added = readEndpoint(inspector, "endpoint", options);
  const { id } = added.endpoint;
  if ([...endpoints.keys()].map(declaredId).includes(id)) {
    inspector.refuse("endpoint.id", id, "a unique id");
  }
  if (added.connector?.dialect !== dialect) {
    inspector.refuse("endpoint.connector", added.connector?.dialect, dialect);
  }
  const staying = [...endpoints.values()].filter(({ member }) => !member.draining)
    .map((one) => ({ id: declaredId(one.id), connector: one.connector }));
  refuseDifferences(inspector, "endpoint", added.connector, staying);
  inspector.finish();
  return added;
}
