/** Runs the contract and the assumptions with one connector, and removes what they have left. */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { connectorContract, type ConnectorGround } from "../../adapters/contract/connector/mod.ts";
import { withTable } from "../../adapters/contract/connector/stage.ts";
import { type Check, NotTried } from "./assumptions/assumption.ts";
import { type Facts, readFacts, removeObjects, SLEEP_SECONDS } from "./database.ts";
import { leadsToReplica, replicaChecks } from "./replica-checks.ts";
import type { Report, Summary, Tally } from "./report.ts";
import { runCheck } from "./run-check.ts";
import type { Route } from "./target.ts";

interface Run {
  readonly ground: ConnectorGround;
  readonly facts: Facts;
  readonly report: Report;
  /** Heeded between checks: a CREATE TABLE that was cut off could commit after the removal. */
  readonly stop: AbortSignal;
}

const CREATE_TABLE = withTable("create and drop a table", () => Promise.resolve());

/** Resolves to `undefined` if the run did not reach its end. */
export async function runRoute(
  route: Route,
  report: Report,
  stop: AbortSignal,
): Promise<Summary | undefined> {
  const { connector, assumptions } = route;
  const facts = await readFacts(connector).catch((error: unknown) => {
    report.failed(`holdfast/${connector.name} cannot query the database. Check the URL`, error);
  });
  if (facts === undefined) return undefined;
  const prefix = `holdfast_check_${randomBytes(8).toString("hex")}_`;
  const refused = route.toLocalPort(await closedPort());
  const ground = {
    connector,
    refused,
    prefix,
    isUnlogged: facts.hasPublications,
    sleepSeconds: SLEEP_SECONDS,
  };
  const run = { ground, facts, report, stop };
  report.heading(`holdfast/${connector.name} on ${facts.version}, in tables named ${prefix}*`);
  try {
    if (await outcomeOf(CREATE_TABLE, run) === "failed") {
      report.heading("The checks need a primary, and a role that may create tables there.");
      return undefined;
    }
    report.heading("The connector's contract");
    const cases = connectorContract().filter(({ impossible }) => !impossible?.(connector));
    const contract = await runAll(cases, run);
    report.heading("What the stand-ins and local servers assume");
    const assumed = await runAll(assumptions.checks, run);
    for (const [name, reason] of assumptions.untried) report.notTried(name, reason);
    assumed.notTried += assumptions.untried.length;
    const replica = await runWithReplica(route, run);
    return { connector: connector.name, version: facts.version, contract, assumed, replica };
  } catch (error) {
    if (!stop.aborted) {
      report.failed("The run ends here, because the database stopped answering", error);
    }
    return undefined;
  } finally {
    await removeObjects(connector, prefix).then(
      () => report.heading(`Nothing named ${prefix}* is left.`),
      (error: unknown) =>
        report.failed(`Tables and functions named ${prefix}* may be left. Drop them`, error),
    );
  }
}

async function runWithReplica({ connector, replica }: Route, run: Run): Promise<Tally | undefined> {
  const { report } = run;
  report.heading("With a replica");
  if (!replica) {
    report.notTried("lag, and reads with a cookie", "HOLDFAST_HOSTED_REPLICA_URL is not set");
    return undefined;
  }
  const checks = replicaChecks([connector, replica]);
  if (await outcomeOf(leadsToReplica([connector, replica]), run) === "failed") {
    for (const { name } of checks) report.notTried(name, "it needs a replica");
    return { passed: 0, failed: 1, notTried: checks.length };
  }
  const tally = await runAll(checks, run);
  return { ...tally, passed: tally.passed + 1 };
}

async function runAll(checks: readonly Check[], run: Run): Promise<Tally> {
  const tally = { passed: 0, failed: 0, notTried: 0 };
  for (const check of checks) {
    const outcome = await outcomeOf(check, run);
    tally[outcome]++;
    // Rejects if the database is down, which spares it the logins of all other checks.
    if (outcome === "failed") await readFacts(run.ground.connector);
  }
  return tally;
}

async function outcomeOf(check: Check, { ground, facts, report, stop }: Run): Promise<keyof Tally> {
  stop.throwIfAborted();
  try {
    requireOwnSession(check, facts);
    await runCheck(check, ground);
    report.passed(check.name);
    return "passed";
  } catch (error) {
    if (error instanceof NotTried) {
      report.notTried(check.name, error.message);
      return "notTried";
    }
    report.failed(check.name, error);
    return "failed";
  }
}

function requireOwnSession({ terminates }: Check, facts: Facts): void {
  if (terminates === undefined) return;
  if (!facts.mayTerminate) throw new NotTried("the role cannot see or end its own sessions");
  if (terminates === "idle session" && !facts.keepsSession) {
    throw new NotTried("behind a proxy an idle session may belong to another client");
  }
}

async function closedPort(): Promise<number> {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}
