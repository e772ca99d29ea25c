/**
 * Programs and their differences as text.
 *
 * @module
 */

import { inspect } from "node:util";
import type { Found } from "./judge/compare.ts";
import { ownError } from "./judge/outcome.ts";
import {
  MARK,
  type Obstacle,
  type Program,
  type Query,
  type Statement,
  type Step,
  type Surface,
  type Work,
} from "./program.ts";
import { bind } from "./run/bind.ts";
import { LIMITS } from "./run/operator.ts";
import { SLOW_SECONDS, WARM_UP } from "./run/run.ts";

/** The tables and functions that a program uses are those of `schema.ts`. */
export function printProgram(program: Program, surface: Surface): string {
  const { limit, onConnect, hearsNotices, steps, comments } = program;
  const db = surface === "pool" ? "pool" : "db";
  const checkedOut = new Set<number>();
  const lines = steps.flatMap((step, i) => {
    const slot = "client" in step ? step.client : undefined;
    const connects = slot !== undefined && !checkedOut.has(slot);
    if (connects && step.kind === "release" && step.unawaited.length === 0) return [];
    if (slot !== undefined) checkedOut[step.kind === "release" ? "delete" : "add"](slot);
    const connect = `client${slot} = await ${db}.${surface === "pool" ? "connect" : "reserve"}();`;
    return [...connects ? [connect] : [], ...printStep(step, db)]
      .map((line, k) => `${k === 0 ? `/* ${i} */` : ""}`.padEnd(9) + line);
  });
  return [
    ...limit === undefined ? [] : [`// ${limit}: ${LIMITS[limit]} ms`],
    ...comments === undefined ? [] : [`// Before and after every statement: ${show(comments)}`],
    ...hearsNotices ? ["// The clients listen for notices."] : [],
    ...onConnect === undefined ? [] : [`pool.on("connect", (c) => c.query(${show(onConnect)}));`],
    ...lines,
  ].join("\n");
}

export function printDifference(
  path: string,
  { aspect, expected, actual, outcomes }: Found,
): string {
  const [first = "", second = ""] = outcomes?.map((outcome) => {
    if (aspect !== "end" || outcome.error === undefined) return "";
    const own = ownError(outcome);
    const said = own === undefined ? "" : ` (${own.code}, executed: ${own.executed})`;
    return ` ${(outcome.error as Error).message}${said}`;
  }) ?? [];
  return [
    `At ${path}, ${aspect}:`,
    `  driver:   ${show(expected)}${first}`,
    `  holdfast: ${show(actual)}${second}`,
  ].join("\n");
}

function printStep(step: Step, db: string): string[] {
  switch (step.kind) {
    case "query":
      return printQuery(step, step.client === undefined ? db : `client${step.client}`);
    case "release":
      return [
        ...step.unawaited.map((each) => `void client${step.client}.query(${printCall(each)});`),
        `client${step.client}.release(${step.destroys ? "true" : ""});`,
      ];
    case "transaction":
      return [
        `await ${db}.transaction(async (tx) => {`,
        ...printWork(step.work),
        `}, ${show(step.options)});`,
      ];
    case "batch":
      return [
        ...printObstacle(step.obstacle),
        `${repeated(step.times)}await ${db}.batch([`,
        ...step.statements.map((each) => `  [${printCall(each)}],`),
        `], ${show(step.options)});`,
      ];
    case "burst":
      return [
        `// ${WARM_UP} times, then ${step.size} times at once; $pause is ${SLOW_SECONDS} in runs ${
          show(step.slow)
        }`,
        `await ${db}.query(${printCall(step.statement)});`,
      ];
    case "session":
      return [
        "await db.withSession(async () => {",
        ...step.steps.flatMap((one) => printStep(one, db)).map(indent),
        `}, ${show(step.tenant)});`,
      ];
    case "process":
      return [`client${step.client}.processID; // before and after select pg_backend_pid()`];
    case "outside":
      return [`await otherSession.query(${show(step.statement.text)});`];
    case "disconnect":
      return ["// pg_terminate_backend() for all sessions"];
  }
}

function printWork({ steps, catches, throws }: Work): string[] {
  return [
    ...catches ? ["// Errors are caught."] : [],
    ...steps.flatMap((step) =>
      step.kind === "query" ? printQuery(step, "tx") : [
        "await Promise.allSettled([",
        ...step.works.flatMap((work) => ["tx.savepoint(async (tx) => {", ...printWork(work), "}),"])
          .map(indent),
        "]);",
      ]
    ),
    ...throws ? ["throw new Error();"] : [],
  ].map(indent);
}

function printQuery({ statement, times, obstacle }: Query, on: string): string[] {
  return [
    ...printObstacle(obstacle),
    `${repeated(times)}await ${on}.query(${printCall(statement)});`,
  ];
}

function printObstacle(obstacle: Obstacle | undefined): string[] {
  if (obstacle === undefined) return [];
  return [`// In the last run another session holds "${obstacle.lock}"; then: ${obstacle.action}`];
}

function printCall(statement: Statement): string {
  const { text, values, ...options } = bind(
    statement,
    (hole) => hole === MARK ? "$mark" : "$pause",
  );
  if (Object.keys(options).length > 0) return show({ text, values, ...options });
  return show(text) + (values.length === 0 ? "" : `, ${show(values)}`);
}

function repeated(times: number): string {
  return times === 1 ? "" : `for (let i = 0; i < ${times}; i++) `;
}

function indent(line: string): string {
  return `  ${line}`;
}

export function show(value: unknown): string {
  return inspect(value, {
    depth: 6,
    breakLength: Infinity,
    compact: true,
    maxStringLength: 400,
    maxArrayLength: 12,
  });
}
