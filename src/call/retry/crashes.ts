/**
 * A statement that crashes servers, for example by using up their memory. One server may go down under any statement. After
 * a second server, or a second start of the same one, the statement is the likely cause and is not sent again.
 *
 * @module
 */

import { wait } from "../../async/wait.ts";
import type { Failure } from "../../model/failure.ts";
import { classifyFailure } from "../../outcomes/classify-failure.ts";
import type { Lease } from "../../pool/lease.ts";
import { answeredAt } from "../../topology/last-answer.ts";
import type { HealthEndpoint, HealthScope } from "../../health/state.ts";
import { requestCheck } from "../../health/probes/requests.ts";

export const MAX_CRASHES = 2;

/** Beyond the network's delay, a dead connection fails and a crashed server ends its sessions within this time (our choice). */
const NOTICED_MS = 100;

/** Marks an error whose message names the crashes. A property, so that the copy made by `withCallerStack` has it too. */
const NAMES_CRASHES = Symbol("names crashes");

/** A connection that broke under a call. All attempts and copies of the call share one list of them. */
export interface Break {
  readonly endpoint: HealthEndpoint;
  readonly at: number;
  /** Whether the server went down under the statement; `undefined` until `checked` resolves. */
  isCrash?: boolean;
  readonly checked: Promise<unknown>;
}

interface BrokenCall {
  readonly scope: HealthScope;
  readonly startedAt: number;
  breaks: Break[] | undefined;
}

/** Records a connection that broke `ranMs` after the statement was sent, and begins to find out why. */
export function noteBreak(
  { endpoint, operation, lease }: {
    readonly endpoint: HealthEndpoint;
    readonly operation: BrokenCall;
    readonly lease: Lease | undefined;
  },
  failure: Failure,
  ranMs: number,
): void {
  const { scope } = operation;
  const { dialect, transport } = endpoint.connector;
  const { kind, executed, relayed } = classifyFailure(failure, dialect);
  const isLost = (kind === "disconnected" || kind === "unavailable") && executed !== "no";
  if (!isLost || relayed || !lease || !isAbrupt(failure, lease)) return;
  operation.breaks ??= [];
  const { breaks } = operation;
  // A proxy accepts connections without a server behind it.
  const isDirect = transport === "socket" && !lease.isViaPooler;
  const upAt = isDirect ? lease.boundAt : answeredAt(endpoint);
  const isSameStart = (one: Break): boolean =>
    one.endpoint === endpoint && one.isCrash !== false && upAt <= one.at;
  if (breaks.some(isSameStart)) return;
  const at = scope.runtime.clock.now();
  const ranLong = ranMs > NOTICED_MS + (endpoint.pool.counts.connectMs ?? 0);
  // A connection that has been idle since before the call may have been dead already.
  const hasRun = ranLong || isDirect && lease.idleSince > (breaks[0]?.at ?? operation.startedAt);
  const check = async (): Promise<boolean> => {
    const found = await requestCheck(scope, endpoint);
    // 57P03: the server is in crash recovery at this moment.
    if (!found.alive) return hasRun || found.failure.code === "57P03";
    if (!ranLong) return false;
    // The probe may have come before the restart, or after it. No session survives one.
    await wait(scope, undefined, NOTICED_MS);
    return !isDirect ||
      ![...scope.poolOf(endpoint).leases].some((one) => one.boundAt < at && one.connection.usable);
  };
  const noted: Break = { endpoint, at, checked: check().then((is) => noted.isCrash = is) };
  breaks.push(noted);
  scope.keep(noted.checked);
}

/** A backend that reports its end was told to stop. A pooler reports its server's crash, and is silent about its own end. */
function isAbrupt({ connection, code, report }: Failure, { isViaPooler }: Lease): boolean {
  if (connection !== "broken" || code === "SILENT" || code === "57P01") return false;
  if (report === undefined) return !isViaPooler;
  return report.routine === undefined || report.severity === "PANIC";
}

/** How many servers went down under the call, or may have. */
export function suspectedCrashes(breaks: readonly Break[] = []): number {
  return breaks.filter(({ isCrash }) => isCrash !== false).length;
}

/**
 * Rejects with the call's error, and the reason in its message, if the call must not be sent again. `undefined`: it may be,
 * and there is nothing to wait for.
 *
 * @param quoted the error whose message `toError` copies, if it does
 */
export function refuseAfterCrashes(
  scope: HealthScope,
  { breaks = [], signal, deadlineAt }: {
    readonly breaks: readonly Break[] | undefined;
    readonly signal?: AbortSignal | undefined;
    readonly deadlineAt: number;
  },
  toError: () => Error,
  quoted?: Error,
): Promise<void> | undefined {
  if (suspectedCrashes(breaks) < MAX_CRASHES) return undefined;
  const checked = Promise.all(breaks.map((one) => one.checked));
  const leftMs = Math.max(0, deadlineAt - scope.runtime.clock.now());
  return wait(scope, signal, leftMs, checked).then(() => {
    if (signal?.aborted === true || suspectedCrashes(breaks) < MAX_CRASHES) return;
    const error = toError();
    // A statement and the retry loop around it share their breaks, so both come here.
    if (!(NAMES_CRASHES in (quoted ?? error))) nameCrashes(error, breaks);
    throw error;
  });
}

function nameCrashes(error: Error, breaks: readonly Break[]): void {
  const ids = breaks.flatMap(({ isCrash, endpoint }) => isCrash === false ? [] : endpoint.id);
  const why =
    `. A server went down or lost all connections twice while it ran (${
      ids.join(", ")
    }), and it may be the cause: ` +
    "see the servers' logs before you run it again";
  error.stack &&= error.stack.replace(error.message, (message) => message + why);
  error.message += why;
  Reflect.defineProperty(error, NAMES_CRASHES, { value: true });
}
