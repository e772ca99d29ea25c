/**
 * A fragment that was made on a client, a session, a transaction or a reserved connection. Nested, it runs wherever the
 * statement around it does. That is refused where it would lose its role and settings, its database or its transaction.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { tenantNames } from "../../model/session-settings.ts";
import { tokenize } from "../lexer.ts";
import { isWord, type Token } from "../span.ts";
import {
  Fragment,
  isSqlFragment,
  type RenderContext,
  type RewritableFragment,
  type SqlFragment,
  type StatementOwner,
} from "./fragment.ts";

/** A fragment that knows where it was made. */
export class OwnedFragment extends Fragment {
  readonly #owner: StatementOwner;
  readonly #rewrite: RewritableFragment["rewrite"];

  constructor({ kind, parts, values, rewrite }: RewritableFragment, owner: StatementOwner) {
    super(kind, parts, values);
    this.#owner = owner;
    this.#rewrite = rewrite;
  }

  /** Throws a `UsageError` if it may not be a part of the statement that is being rendered. */
  rewrite(context: RenderContext): SqlFragment | undefined {
    const { sender, textBefore, isForDigest } = context;
    if (sender !== undefined && !isForDigest) {
      const difference = this.differenceFrom(sender);
      if (difference !== undefined) this.#check(sender, textBefore, difference);
    }
    return this.#rewrite?.(context);
  }

  #check(sender: StatementOwner, textBefore: string, difference: string): void {
    // A condition or a list of columns cannot run alone, so it was meant for the statement around it.
    if (
      !losesTenant(this.#owner, sender) && !isStatement(uncheckedTokens(this, sender), textBefore)
    ) return;
    throw new UsageError(
      `This statement or batch contains an sql\`…\` that was made ${difference}. Nothing was sent: ` +
        'run it where it was made, or make it with the tag of import { sql } from "holdfast"',
    );
  }

  /** Where it was made, if it would lose something in a statement of `sender`. */
  differenceFrom(sender: StatementOwner): string | undefined {
    const owner = this.#owner;
    if (owner.client !== sender.client) return "on another client";
    if (!hasSettingsOf(owner, sender)) return "in a session with another role or other settings";
    if (owner.connection !== undefined && owner.connection !== sender.connection) {
      return "on a transaction or a reserved connection, and would run outside it";
    }
    return undefined;
  }
}

function hasSettingsOf(owner: StatementOwner, sender: StatementOwner): boolean {
  if (owner.settings === undefined || owner.settings.key === sender.settings?.key) return true;
  const present = new Map(sender.settings?.entries);
  return owner.settings.entries.every(([name, value]) => present.get(name) === value);
}

/** Whether it would get the rights of the login, which nobody has asked for. Another client has sessions of its own. */
function losesTenant(owner: StatementOwner, sender: StatementOwner): boolean {
  return owner.client === sender.client && tenantNames(owner).length > 0 &&
    tenantNames(sender).length === 0 && !sender.withoutTenant;
}

/** Whether it begins a statement, or contains one. */
function isStatement(tokens: readonly Token[], textBefore: string): boolean {
  const before = textBefore.trimEnd();
  if (before === "" || before.endsWith(";")) return tokens.length > 0;
  return tokens.some((token, at) => isVerb(token, tokens[at - 1]));
}

/** Leaves out the nested fragments that differ from `sender` themselves, so that each text is read once. */
function uncheckedTokens(whole: SqlFragment, sender: StatementOwner): readonly Token[] {
  const { dialect } = sender.client;
  const fragments = new Set([whole]);
  for (const { values } of fragments) {
    for (const value of values) {
      const isText = isSqlFragment(value) && value.kind === "text";
      const hasOwnCheck = value instanceof OwnedFragment &&
        value.differenceFrom(sender) !== undefined;
      if (isText && !hasOwnCheck) fragments.add(value);
    }
  }
  return [...fragments].flatMap(({ parts }) => tokenize(parts.join(" "), dialect).tokens);
}

/** The verbs of the statements that can be a subquery or a CTE. */
const VERBS = ["select", "table", "insert", "update", "delete", "merge"];
/** After these, a verb belongs to a clause: `for update`, `for no key update`, `do update`, `on delete`. */
const CLAUSE_WORDS = ["for", "key", "do", "on"];

function isVerb(token: Token, previous: Token | undefined): boolean {
  return VERBS.some((verb) => isWord(token, verb)) &&
    !CLAUSE_WORDS.some((word) => isWord(previous, word));
}
