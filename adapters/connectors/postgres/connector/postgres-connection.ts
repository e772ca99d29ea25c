/**
 * Implements the core's `Connection` interface. Each method that runs SQL builds a `Step` for each statement, and a
 * `Run` that sends the steps in order.
 *
 * @module
 */

import { withMissingPrivileges } from "../../../shared/postgres/admin/privileges.ts";
import type { Socket } from "node:net";
import type { Role } from "../../../../src/model/endpoint.ts";
import { Failure } from "../../../../src/model/failure.ts";
import type { Answer, Row } from "../../../../src/model/result.ts";
import type * as port from "../../../../src/ports/connector.ts";
import { HealthChecks } from "../../../shared/postgres/admin/health-checks.ts";
import { firstRoleQuery } from "../../../shared/postgres/admin/inspect-role.ts";
import type { Refusals } from "../../../shared/postgres/admin/refusals.ts";
import { PgReplication } from "../../../shared/postgres/admin/replication.ts";
import type { Lags } from "../../../shared/postgres/admin/replication-lag.ts";
import { PgBackend } from "../../../shared/postgres/admin/server-processes.ts";
import { uncacheable } from "../../../shared/postgres/config/hyperdrive.ts";
import type { Target } from "../../../shared/postgres/config/options.ts";
import type { AbandonedStatement } from "../connection/cancel.ts";
import { confirmSettings } from "../../../shared/postgres/connecting/dropped-settings.ts";
import { type LoginPipelining, startUp } from "../connection/startup.ts";
import type { Descriptions } from "../connection/statements/descriptions.ts";
import type { Plan } from "../connection/statements/plan.ts";
import { runOnHeldSession } from "../connection/statements/held-session.ts";
import { continuePortal, FetchStep, wholeReadRun } from "../connection/statements/portal.ts";
import { checkedRun } from "../connection/statements/position-check.ts";
import { readOnlyRun } from "../connection/statements/read-only.ts";
import { Run } from "../connection/statements/run.ts";
import { shareSync } from "../connection/statements/shared-sync.ts";
import { StatementSender } from "../connection/statements/statement-sender.ts";
import { statementRun } from "../connection/statements/with-settings.ts";
import { Step } from "../connection/step.ts";
import { WorkerSocket } from "../connection/worker-socket.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import { answerOf } from "../../../shared/postgres/protocol/answer.ts";
import type { Account } from "../../../shared/postgres/protocol/authentication.ts";
import {
  alreadyEndedFailure,
  busy,
  noticeOf,
  notRun,
} from "../../../shared/postgres/protocol/failure.ts";
import { parameterProblem, textProblem } from "../../../shared/postgres/protocol/unsendable.ts";
import { TypeMap } from "../../../shared/postgres/types/type-map.ts";
import type { UserDefinedTypes } from "../../../shared/postgres/types/user-defined-types.ts";
import type { LoginQuery } from "../connection/login-queries.ts";
import { quietly } from "../../../../src/model/quietly.ts";
import { callAndLog } from "../../../../src/async/callback-errors.ts";
import { warn } from "../../../shared/runtimes/print.ts";
import { Pipeline } from "../connection/pipeline.ts";
import { SessionStatus } from "../connection/session-status.ts";
import { RowDecoders } from "../../../shared/postgres/types/row-decoder.ts";
import type { TimeZone } from "../../../shared/postgres/types/time-zone.ts";
import type { RecentReport } from "./recent-report.ts";

/** The dependencies that a connection gets from its connector. */
export interface ConnectionParts {
  readonly target: Target;
  readonly socket: Socket;
  readonly account: Account;
  readonly cancel: (abandoned: AbandonedStatement) => void;
  readonly lags: Lags;
  readonly refusals: Refusals;
  readonly descriptions: Descriptions;
  readonly ownTypes: UserDefinedTypes;
  readonly recentReport: RecentReport;
  readonly lastLogin: { zone?: TimeZone };
}

/** A script is a simple query that runs once, on the server, whatever its caller says of it. */
const SCRIPT: port.RunOptions = {
  prepare: false,
  protocol: undefined,
  safety: "write",
  mayBeOld: false,
  readOnly: false,
};

/** One connection to PostgreSQL or to a pooler. */
export class PostgresConnection extends HealthChecks implements port.Connection {
  onLost: (() => void) | undefined;
  onNotification: port.Connection["onNotification"];
  onNotice: port.Connection["onNotice"];
  /** `replication` and `backend` are absent behind a pooler, where the next statement may run in another session. */
  replication?: port.Replication;
  backend?: port.Backend;
  loginReport: port.LoginReport | undefined;
  readonly #parts: ConnectionParts;
  readonly #pipeline: Pipeline;
  readonly #sender: StatementSender;
  #defersWatch = false;

  constructor(parts: ConnectionParts) {
    super({
      runQuery: (text, prepare, params = []) => this.run(text, params, { prepare, raw: true }),
      isInTransaction: () => this.inTransaction,
      destroy: () => this.destroy(),
      reportedRole: () => this.#pipeline.status.reportedRole,
    }, parts);
    const { target, ownTypes } = this.#parts = parts;
    const isHyperdrive = target.hyperdrive !== undefined;
    const status = new SessionStatus(isHyperdrive, parts.lastLogin.zone);
    const types = new TypeMap(target.types, status, target, ownTypes);
    this.#pipeline = new Pipeline({
      ...parts,
      status,
      types,
      isHyperdrive,
      decoders: new RowDecoders({ types, ownTypes, transform: target.transform }),
      listener: {
        notice: (fields) => {
          callAndLog(warn, "onNotice", target.onNotice, fields);
          quietly(() => this.onNotice?.(noticeOf(fields)));
        },
        notification: (notification) => quietly(() => this.onNotification?.(notification)),
        deallocated: () => this.#sender.cache.clear(),
        ended: (wasIdle, isByClient) => {
          // After an unexpected disconnect, the address may lead to another database with other type OIDs.
          if (!isByClient) ownTypes.forget();
          if (wasIdle) this.onLost?.();
        },
      },
    });
    this.#sender = new StatementSender(this.#pipeline, { ...parts, types });
  }

  get usable(): boolean {
    return this.#pipeline.state === "open";
  }

  get endedBy(): Failure | undefined {
    return this.#pipeline.endedBy;
  }

  get wasLostWhileIdle(): boolean {
    return this.#defersWatch && this.#pipeline.endedWhileIdle;
  }

  get toldRole(): Role | undefined {
    return this.#pipeline.status.role;
  }

  get onlyReads(): boolean {
    return this.#pipeline.status.onlyReads;
  }

  get transactionState(): port.TransactionState {
    return this.#pipeline.transactionState;
  }

  get inTransaction(): boolean {
    return this.#pipeline.inTransaction;
  }

  get processId(): number | undefined {
    const { isPooled, key } = this.#pipeline.status;
    return isPooled ? undefined : key?.pid;
  }

  get clearsByDiscard(): boolean {
    return this.#pipeline.status.pipelining === "split";
  }

  get mayHaveConnectQuery(): boolean {
    return this.#pipeline.status.isPooled && !this.clearsByDiscard && !this.#sender.isHyperdrive;
  }

  get holdsSession(): boolean {
    const { isPgBouncer, isSequential } = this.#pipeline.status;
    return isPgBouncer && !isSequential && !this.#sender.isHyperdrive;
  }

  reported(name: string): string | undefined {
    return this.#pipeline.status.parameters.get(name);
  }

  get sentToProxy(): port.Connection["sentToProxy"] {
    return this.#pipeline.status.sentToProxy;
  }

  get isPooled(): boolean {
    return this.#pipeline.status.isPooled;
  }

  /**
   * Whether several callers may pipeline statements on this connection. False behind any pooler except PgBouncer in
   * front of real PostgreSQL, the only one tested. Also false on workerd, which cannot batch socket writes.
   */
  get pipelines(): boolean {
    const { isPooled, isPgBouncer, isSequential, reportedRole } = this.#pipeline.status;
    const isTested = isPgBouncer && reportedRole !== undefined && !this.#sender.isHyperdrive;
    return (!isPooled || isTested) && !isSequential && !isWorkerd;
  }

  /** Logs in. Rejects with a `Failure` in phase `connecting`. */
  async login(
    pipelining?: LoginPipelining,
    { asksRole, takesRecentReport }: Pick<port.ConnectOptions, "asksRole" | "takesRecentReport"> =
      {},
  ): Promise<void> {
    const pipeline = this.#pipeline;
    if (pipeline.state === "ended") throw alreadyEndedFailure(pipeline.endedBy);
    const { descriptions, refusals, lags, recentReport } = this.#parts;
    const recent = takesRecentReport ? recentReport.find(performance.now()) : undefined;
    const role = asksRole && !recent
      ? firstRoleQuery(refusals, asksRole === "full" ? lags : undefined)
      : undefined;
    const extraQuery: LoginQuery | undefined = role && {
      text: role.text,
      answered: (answer, elapsedMs) => {
        const report = role.read(answer);
        this.loginReport = report && { report, elapsedMs };
      },
    };
    const parts = { ...this.#parts, pooler: descriptions, extraQuery };
    const process = await startUp(pipeline, parts, pipelining);
    descriptions.dateStyle = pipeline.status.dateStyle;
    this.#parts.lastLogin.zone = pipeline.status.reportedZone;
    if (!pipeline.status.isPooled) this.replication = new PgReplication(this.runQuery);
    if (process) {
      this.backend = new PgBackend(this.runOptionalQuery, process, () => pipeline.received);
    }
    if (!takesRecentReport) return;
    const isWritablePrimary = this.toldRole === "primary" && !this.onlyReads;
    const facts = { server: process?.server, isWritablePrimary };
    if (recent) this.loginReport = recentReport.confirm(recent, facts, performance.now());
    else recentReport.note(this.loginReport, facts, performance.now());
  }

  /** Rejects with a `Failure` if a pooler has dropped one of `startup` that decides rights or values. */
  async confirmSettings(startup: Target["startup"]): Promise<void> {
    await confirmSettings(startup, {
      isSupavisor: this.#pipeline.status.namesSupavisor,
      runQuery: this.runQuery,
      reported: (name) => this.reported(name),
    });
  }

  run<R = Row>(
    text: string,
    params: readonly unknown[],
    options: port.RunOptions,
  ): Promise<Answer<R>> {
    const { transfer } = options;
    if (transfer?.kind === "fetch" || transfer?.kind === "close") {
      return continuePortal(this.#pipeline, transfer, options);
    }
    const check = this.takeCheck();
    const { readOnly, prepare, protocol } = options;
    // A simple query cannot share a request with the check of the replica's WAL position.
    if (check && !prepare && params.length === 0) {
      const run = (own: string, how: port.RunOptions): Promise<Answer<R>> =>
        this.run<R>(own, [], how);
      return this.runChecked(check, { text, params, options, run });
    }
    // Use the extended protocol, so that the statement shares a round trip with the BEGIN or the position check.
    const isOne = (readOnly === true || check !== undefined) && prepare && protocol === "simple";
    return new Promise((resolve, reject) => {
      const step = this.#step(text, params, isOne ? { ...options, protocol: "unnamed" } : options);
      // The row type is the caller's claim, and cannot be checked.
      const settle = (failure?: Failure): void =>
        failure ? reject(failure) : resolve(step.answer as Answer<R>);
      if (readOnly === true) readOnlyRun(this.#sender, step, settle, check).send();
      else if (options.isWholeRead) wholeReadRun(this.#sender, step, settle).send();
      else if (options.settings?.spansTransactions && this.holdsSession && !check) {
        runOnHeldSession(this.#sender, step, options.settings, settle);
      } else statementRun(this.#sender, step, settle, check).send();
    });
  }

  runScript(text: string, given: Partial<port.RunOptions> = {}): Promise<readonly Answer[]> {
    const options = { ...given, ...SCRIPT };
    const check = this.takeCheck();
    if (check) {
      return this.runChecked(check, {
        text,
        params: [],
        options,
        run: async (own, _, isPrefixed) =>
          (await this.runScript(own, options)).slice(isPrefixed ? 1 : 0),
      });
    }
    return new Promise((resolve, reject) => {
      const step = this.#step(text, [], options);
      const settle = (failure?: Failure): void =>
        failure ? reject(failure) : resolve(step.results.map(answerOf));
      statementRun(this.#sender, step, settle).send();
    });
  }

  runSteps(given: readonly port.Step[]): Promise<port.StepsOutcome> {
    const check = this.takeCheck();
    const isReadOnly = given.length === 1 && given[0]?.options.readOnly === true;
    // Never run inside a transaction that was left open, because that transaction may allow writes.
    if (isReadOnly && this.inTransaction) this.destroy();
    const steps: Step[] = [];
    let problem: Failure | undefined;
    try {
      for (const { text, params, options } of given) steps.push(this.#step(text, params, options));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      problem = error;
    }
    return new Promise((resolve) => {
      const settle = (failure: Failure | undefined, completed = failure ? 0 : 1): void => {
        const answers = steps.slice(0, completed).map((step) => step.answer);
        resolve({ answers, failure: failure ?? problem });
      };
      if (!steps[0]) settle(undefined, 0);
      else if (isReadOnly) readOnlyRun(this.#sender, steps[0], settle, check).send();
      else checkedRun(this.#sender, steps, settle, check).send();
    });
  }

  runPipelined(
    text: string,
    params: readonly unknown[],
    options: port.RunOptions,
    receiver: port.PipelineReceiver,
  ): boolean {
    const { last, writes, status } = this.#pipeline;
    const step = new Step(text, params, options);
    if (options.readOnly === true) return this.#pipelineReadOnly(step, receiver);
    // A queued request with several steps is a read-only transaction. If it failed, this statement would too (25P02).
    if ((last?.steps.length ?? 1) > 1) return false;
    // A simple query cannot share a Sync, because it always gets its own ReadyForQuery.
    const canShare = !step.isSimple && last?.steps[0]?.isSimple === false;
    if (status.isPooled && last && !canShare) return false;
    if (!this.#planAmongOthers(step)) return false;
    const run = new Run(this.#sender, [step], receiver);
    const coalesces = receiver.coalesces === true;
    // Like binary results, coalescing needs real PostgreSQL and ISO dates. Decoding other styles depends on `DateStyle`
    // and `TimeZone`, whose changes the server reports only at a Sync.
    if (canShare && (status.isPooled || (coalesces && status.allowsBinary))) {
      shareSync(last, run, writes, !status.isPooled && this.#sender.prepares);
      if (coalesces) receiver.isCoalesced = true;
      else writes.flushOutput();
    }
    run.send(receiver.expectsMore);
    return true;
  }

  deferIdleWatch(): void {
    const socket: unknown = this.#parts.socket;
    if (!(socket instanceof WorkerSocket)) return;
    this.#defersWatch = true;
    socket.mayDeferWatch = () => this.#pipeline.hasServed && !this.onNotification;
  }

  flush(): void {
    this.#pipeline.writes.flush();
  }

  async promote(): Promise<void> {
    // `false` returns without waiting, because the server's wait polls only every 100 ms. Callers poll `inspect`.
    await this.runQuery("select pg_promote(false)", false).catch((error: unknown) => {
      throw withMissingPrivileges(error, "execute on function pg_promote");
    });
  }

  /** Ends the connection with a failure from the connector, such as a connect timeout. */
  end(failure: Failure): void {
    this.#pipeline.end(failure);
  }

  destroy(): void {
    this.onLost = undefined;
    this.#pipeline.destroy();
  }

  close(): Promise<void> {
    this.onLost = undefined;
    return this.#pipeline.close();
  }

  setRef(keepsAlive: boolean): void {
    this.#parts.socket[keepsAlive ? "ref" : "unref"]();
  }

  /** Throws a `Failure` if the step cannot be sent: the connection is closed or busy, or the input is invalid. */
  #step(text: string, params: readonly unknown[], options: port.RunOptions): Step {
    const mustBypass = this.#sender.isCached && options.mayBeOld !== true;
    const step = options.transfer?.kind === "rows"
      ? new FetchStep(this.#pipeline, options.transfer.sink, { text, params }, options)
      : new Step(mustBypass ? uncacheable(text) : text, params, options);
    const { state, last, endedBy } = this.#pipeline;
    // `startup` is allowed for the statements that `ConnectOptions.sendEarly` pipelines with the login.
    if (state !== "open" && state !== "startup") throw alreadyEndedFailure(endedBy);
    if (state === "open" && last) throw busy();
    const problem = textProblem(text) ?? parameterProblem(step.params);
    if (problem) throw problem;
    return step;
  }

  #pipelineReadOnly(step: Step, receiver: port.PipelineReceiver): boolean {
    if (this.isPooled || this.#planAmongOthers(step)?.mode !== "prepared") return false;
    readOnlyRun(this.#sender, step, (failure) => {
      if (!failure) return receiver.resolve(step.answer);
      // The driver closed the connection to stop another oversized result, which is not a failure of the endpoint.
      const isForOther = failure.code === "CONNECTION_DESTROYED" && !failure.passOn;
      receiver.reject(isForOther ? notRun("broken") : failure);
    }).send(receiver.expectsMore);
    return true;
  }

  /**
   * Plans a step for pipelining with other callers' steps. Returns `undefined` if the connection cannot take the step
   * now, or if the step must run alone.
   */
  #planAmongOthers(step: Step): Plan | undefined {
    const { last, writes } = this.#pipeline;
    const isTaken = this.usable && this.pipelines && !this.inTransaction &&
      (!last || writes.size > 0);
    return isTaken ? this.#sender.planAmongOthers(step) : undefined;
  }
}
