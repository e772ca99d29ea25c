/** What a run prints. Only errors bring text from outside, and the password is removed from those. */

import type { Login, Target } from "./target.ts";

export type Tally = Record<"passed" | "failed" | "notTried", number>;

export interface Summary {
  readonly connector: string;
  readonly version: string;
  readonly contract: Tally;
  readonly assumed: Tally;
  /** Absent: no replica was named. */
  readonly replica?: Tally | undefined;
}

const MAX_ERROR_LENGTH = 600;
/** A connector may have cut a server's message within the password, so parts of this length are hidden too. */
const SECRET_PART_LENGTH = 6;

export class Report {
  hasFailures = false;
  readonly #target: Target;

  constructor(target: Target) {
    this.#target = target;
  }

  heading(text: string): void {
    console.log(`\n${text}`);
  }

  passed(name: string): void {
    console.log(`ok         ${name}`);
  }

  notTried(name: string, reason: string): void {
    console.log(`not tried  ${name} (${reason})`);
  }

  failed(name: string, error: unknown): void {
    this.hasFailures = true;
    const message = error instanceof Error ? error.message : String(error);
    const shown = this.#target.logins.reduce(withoutPassword, message).slice(0, MAX_ERROR_LENGTH);
    console.log(`FAILED     ${name}\n           ${shown}`);
  }

  rows(summaries: readonly Summary[]): void {
    if (summaries.length === 0) return;
    this.heading("For the table of hosts in docs/matrix.md:\n");
    for (const summary of summaries) console.log(rowOf(this.#target, summary, new Date()));
  }
}

export function rowOf({ service, isLocal }: Target, summary: Summary, now: Date): string {
  const { connector, version, contract, assumed, replica } = summary;
  const ofReplica = replica ? `. Replica: ${counts(replica)}` : "";
  const cells = [
    service,
    isLocal ? "local" : "real",
    `\`npm run test:hosted\`, ${now.toISOString().slice(0, 10)}`,
    `\`holdfast/${connector}\`, ${version}. Contract: ${counts(contract)}. Assumptions: ${
      counts(assumed)
    }${ofReplica}`,
  ];
  return `| ${cells.join(" | ")} |`;
}

function counts({ passed, failed, notTried }: Tally): string {
  const parts = [`${passed} passed`];
  if (failed > 0) parts.push(`**${failed} failed**`);
  if (notTried > 0) parts.push(`${notTried} not tried`);
  return parts.join(", ");
}

/** Hides the password in each encoding in which it is sent, because a server may quote a request. */
export function withoutPassword(
  text: string,
  { user, password }: Login,
): string {
  if (password === "") return text;
  const basicAuth = Buffer.from(`${user}:${password}`).toString("base64");
  const forms = [
    password,
    encodeURIComponent(password),
    JSON.stringify(password).slice(1, -1),
    basicAuth,
  ];
  const characters = text.split("");
  for (const form of forms) {
    const length = Math.min(form.length, SECRET_PART_LENGTH);
    for (let at = 0; at + length <= text.length; at++) {
      if (form.includes(text.slice(at, at + length))) characters.fill("*", at, at + length);
    }
  }
  return characters.join("").replaceAll(/\*{2,}/g, "***");
}
