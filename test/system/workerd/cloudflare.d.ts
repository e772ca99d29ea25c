/** As much of the place's own module as the workers of these tests use. */
declare module "cloudflare:workers" {
  /** What a Durable Object's class begins with. */
  export class DurableObject<Env = unknown> {
    protected readonly ctx: DurableObjectState;
    protected readonly env: Env;
    constructor(ctx: DurableObjectState, env: Env);
  }

  /** What the class behind a service binding begins with. */
  export class WorkerEntrypoint<Env = unknown> {
    protected readonly ctx: ExecutionContext;
    protected readonly env: Env;
  }

  /** The bindings, also in global scope. */
  export const env: Readonly<Record<string, unknown>>;

  /** Keeps the current request alive. */
  export function waitUntil(work: Promise<unknown>): void;
}

declare module "cloudflare:node" {
  /** Passes a request to the server of `node:http` that listens on `port`. */
  export function handleAsNodeRequest(port: number, request: Request): Promise<Response>;
}

interface ExecutionContext {
  waitUntil(promise: Promise<unknown>): void;
  passThroughOnException(): void;
  readonly props: unknown;
}

interface DurableObjectState {
  readonly id: { readonly name?: string };
  readonly storage: DurableObjectStorage;
  waitUntil(promise: Promise<unknown>): void;
  blockConcurrencyWhile<T>(work: () => Promise<T>): Promise<T>;
  abort(reason?: string): void;
}

interface DurableObjectStorage {
  get<T>(key: string): Promise<T | undefined>;
  put(key: string, value: unknown): Promise<void>;
  transaction<T>(work: () => Promise<T>): Promise<T>;
  getAlarm(): Promise<number | null>;
  setAlarm(at: number): Promise<void>;
  deleteAlarm(): Promise<void>;
  readonly sql: { exec(query: string, ...values: unknown[]): Iterable<Record<string, unknown>> };
}

interface DurableObjectNamespace<Stub = { fetch(request: Request): Promise<Response> }> {
  getByName(name: string): Stub;
}
