import { fromJSONSchema } from "zod";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { STATUSES } from "../../../../adapters/shared/api-format/problem-of.ts";
import { REFUSAL_STATUS } from "../../../../adapters/apps/http/refusal.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

interface Content {
  readonly schema: object;
  readonly example?: unknown;
}

interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly security: readonly Readonly<Record<string, readonly string[]>>[];
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, Content>> };
  readonly responses: Readonly<
    Record<string, { readonly description: string; readonly content: Record<string, Content> }>
  >;
}

interface OpenApi {
  readonly openapi: string;
  readonly info: object;
  readonly components: {
    readonly schemas: Readonly<Record<string, { readonly example?: unknown }>>;
    readonly securitySchemes: object;
  };
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

describe.skipIf(missing)(`GET /openapi.json ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let api: HttpApiFixture;
  let document: OpenApi;
  let operations: readonly (readonly [string, Operation])[];
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    api = await startHttpApi(cluster);
    const response = await api.app.request("/openapi.json");
    document = await response.json() as OpenApi;
    operations = Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) =>
        [`${method.toUpperCase()} ${path}`, operation] as const
      )
    );
  });
  afterAll(async () => {
    await api?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  /** Validates a value against a schema of the document. Returns the error message, or "" if the value is valid. */
  function validationError(schema: object, value: unknown): string {
    const { schemas } = document.components;
    const text = JSON.stringify({ ...schema, $defs: schemas })
      .replaceAll("#/components/schemas/", "#/$defs/");
    const { error } = fromJSONSchema(JSON.parse(text) as never).safeParse(value);
    return error?.message ?? "";
  }

  test("has every route of the app, and no other", () => {
    const served = api.app.routes
      .filter(({ method }) => method !== "ALL")
      .map(({ method, path }) => `${method} ${path.replaceAll(/:(\w+)/g, "{$1}")}`);
    expect(operations.map(([route]) => route).toSorted()).toEqual([...new Set(served)].toSorted());
    expect(served.length).toBeGreaterThan(15);
  });

  test("is well-formed: references resolve, operation ids are unique, parameters are declared", () => {
    expect(document.openapi).toMatch(/^3\.1\./);
    const references = [
      ...JSON.stringify(document).matchAll(/"\$ref":"#\/components\/schemas\/(\w+)"/g),
    ];
    expect(references.length).toBeGreaterThan(10);
    for (const [, name = ""] of references) {
      expect(document.components.schemas).toHaveProperty(name);
    }
    const names = operations.map(([, { operationId }]) => operationId);
    expect(new Set(names).size).toBe(names.length);
    for (const [route, { parameters = [], summary, security }] of operations) {
      expect(summary).not.toBe("");
      const inPath = [...route.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
      expect(parameters.filter((one) => one.in === "path").map(({ name }) => name)).toEqual(inPath);
      for (const name of security.flatMap((one) => Object.keys(one))) {
        expect(document.components.securitySchemes).toHaveProperty(name);
      }
    }
  });

  test("has an example for every JSON body, and the examples match their schemas", () => {
    for (const [route, { requestBody, responses }] of operations) {
      const contents = [requestBody, ...Object.values(responses)]
        .flatMap((one) => Object.entries(one?.content ?? {}));
      for (const [type, { schema, example }] of contents) {
        if (type !== "application/json") continue;
        const name = /schemas\/(\w+)/.exec(JSON.stringify(schema))?.[1] ?? "";
        const shown = example ?? document.components.schemas[name]?.example;
        expect(shown, `${route}: ${JSON.stringify(schema)}`).toBeDefined();
        if (example !== undefined || "$ref" in schema) {
          expect(validationError(schema, shown)).toBe("");
        }
      }
    }
  });

  test("lists every error status", () => {
    const named = new Set(operations.flatMap(([, { responses }]) => Object.keys(responses)));
    const all = [...Object.values(STATUSES), ...Object.values(REFUSAL_STATUS)]
      // 499 means that the caller has disconnected, so no caller receives it.
      .filter((status) => status !== 499);
    expect([...new Set(all.map(String))].filter((status) => !named.has(status))).toEqual([]);
  });

  test("has schemas that match the real responses", async () => {
    const requests: readonly (readonly [string, unknown?])[] = [
      ["GET /health"],
      ["GET /ready"],
      ["GET /stats"],
      ["GET /endpoints"],
      ["GET /whoami"],
      ["POST /query", { statement: "select now(), 1::bigint, 'x'::bytea, null, 1.5" }],
      ["POST /query", { statement: "select nothing" }],
      ["POST /query", { state: "select 1" }],
      ["POST /execute", { statement: "create table t (id int)" }],
      ["POST /transaction", { statements: [{ statement: "select 1" }] }],
      ["POST /endpoints", { id: "x", url: "postgres://x" }],
      ["POST /endpoints/{id}/isolate"],
      ["POST /endpoints/{id}/release"],
      ["POST /failback", {}],
    ];
    for (const [route, body] of requests) {
      const { status, body: answered } = await api.request(route.replace("{id}", "replica1"), body);
      const [method = "", path = ""] = route.split(" ");
      const response = document.paths[path]?.[method.toLowerCase()]?.responses[status];
      const schema = response?.content["application/json"]?.schema;
      expect(schema, `${route} answered ${status}: ${JSON.stringify(answered)}`).toBeDefined();
      expect(validationError(schema ?? {}, answered), `${route} ${status}`).toBe("");
    }
  });
});
