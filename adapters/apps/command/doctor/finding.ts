/**
 * Creates findings, and renders their texts from the templates in `findings/`.
 *
 * @module
 */

import { escapeControls } from "../../../../src/model/escape-controls.ts";
import type { DatabasePlatform } from "./database-platform.ts";
import {
  type FindingCode,
  type FindingLevel,
  type FindingTemplate,
  type TemplateName,
  TEMPLATES,
} from "./findings/all.ts";
import { PLATFORM_OVERRIDES } from "./findings/platforms.ts";

/**
 * A finding (a problem, advice or note) before its texts are rendered. The texts depend on the platform (Patroni, a
 * cloud provider), which is known only after all servers have responded.
 */
export interface DoctorFinding {
  readonly code: FindingCode;
  readonly templateName: TemplateName;
  /** The addresses that the finding concerns. */
  readonly servers: readonly string[];
  readonly values: Readonly<Record<string, PlaceholderValue>>;
}

/** A finding with its texts, as `--json` prints it. */
export interface RenderedFinding {
  readonly code: FindingCode;
  readonly level: FindingLevel;
  readonly servers: readonly string[];
  readonly says: string;
  readonly advice?: string;
  readonly commands?: readonly string[];
}

/** The names of the `<placeholders>` in a template string. */
type PlaceholderNames<Text> = Text extends `${string}<${infer Name}>${infer Rest}`
  ? Name | PlaceholderNames<Rest>
  : never;
type TextsOf<Template> = {
  [Key in keyof Template]: Template[Key] extends readonly string[] ? Template[Key][number]
    : Template[Key];
}[keyof Template];

/** A placeholder's value. In a command, an array expands to one line per element. */
type PlaceholderValue = string | number | readonly string[];
/** The values that a template's placeholders require. */
export type ValuesOf<Name extends TemplateName> = Readonly<
  Record<PlaceholderNames<TextsOf<(typeof TEMPLATES)[Name]>>, PlaceholderValue>
>;

const PLACEHOLDER = /<(\w+)>/g;

export function finding<Name extends TemplateName>(
  templateName: Name,
  servers: readonly string[],
  values: ValuesOf<Name>,
): DoctorFinding {
  const code = templateName.replace(/\/.*/, "") as FindingCode; // a template name is `code` or `code/variant`
  return { code, templateName, servers: [...new Set(servers)], values };
}

/**
 * Fills in a finding's template, with the platform's overrides. Values may come from a server, so their control
 * characters are escaped.
 */
export function renderFinding(
  { code, templateName, servers, values }: DoctorFinding,
  platform: DatabasePlatform | undefined,
): RenderedFinding {
  const template: FindingTemplate = {
    ...TEMPLATES[templateName],
    ...platform && PLATFORM_OVERRIDES[platform.kind][templateName],
  };
  const { level, says, advice, commands } = template;
  const known: DoctorFinding["values"] = {
    ...platform && { platform: platform.name, cluster: shellSafeName(platform.cluster) },
    ...values,
  };
  const fill = (text: string): string =>
    text.replaceAll(PLACEHOLDER, (_, name: string) => {
      const value = known[name] ?? "";
      return typeof value === "object"
        ? value.map(escapeControls).join("\n")
        : escapeControls(String(value));
    });
  return {
    code,
    level,
    servers,
    says: fill(says),
    ...(advice === undefined ? {} : { advice: fill(advice) }),
    ...(commands === undefined
      ? {}
      : { commands: commands.flatMap((command) => fill(command).split("\n")) }),
  };
}

/**
 * Returns the cluster name, or the placeholder `CLUSTER` if the name has special characters. The name comes from the
 * server, and appears in commands that users paste into a shell.
 */
function shellSafeName(name: string): string {
  return /^\w[\w./-]*$/.test(name) ? name : "CLUSTER";
}
