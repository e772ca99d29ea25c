/**
 * Decides which test files get a process of their own. The others share their worker, because loading holdfast and the
 * drivers again takes longer than most files' tests.
 *
 * @module
 */

import { existsSync, readFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";

const TESTS = `${dirname(import.meta.dirname)}${sep}`;

/** Signs that a module changes or measures the whole process. */
const PROCESS_WIDE: readonly RegExp[] = [
  /^\/\/ Needs its own process: /m,
  // Mocks, fake timers and spies. holdfast prints some warnings only once in a process.
  /\bvi\.(?!fn\b|waitFor\b|waitUntil\b)/,
  /\bglobalThis\b|\.prototype, |\bconsole\.\w+ = /,
  // It replaces the global Request and Response.
  /"@hono\/node-server"/,
  // The variable for miniflare is set anew for every Worker.
  /\bprocess\.env\[(?!"MINIFLARE_)[^\]]*\] \S*(?<![=!])= |(?:delete |assign\()process\.env|\bprocess\.chdir\b/,
  /\b(?:neonConfig|setTypeParser|setGlobal\w+|pg\.defaults)\b/,
  /\b(?:memoryUsage|getActiveResourcesInfo|node:v8|unhandledRejection|uncaughtException)\b/,
];
/** A helper is evaluated once in a process, so its hooks would only apply to the first file that imports it. */
const HOOK = /^(?:before|after)(?:Each|All)\(/m;
const IMPORT = /^(?:import|export) (?!type )(?:[^";]* from )?"(\.[^"]+)";/gm;

interface Module {
  readonly isProcessWide: boolean;
  readonly helpers: readonly string[];
}

const modules = new Map<string, Module>();

function read(file: string): Module {
  const text = readFileSync(file, "utf8");
  return {
    isProcessWide: PROCESS_WIDE.some((sign) => sign.test(text)) ||
      (!file.endsWith(".test.ts") && HOOK.test(text)),
    helpers: [...text.matchAll(IMPORT)].map(([, path = ""]) => join(dirname(file), path))
      .filter((path) => path.startsWith(TESTS) && existsSync(path)),
  };
}

/** Whether the test file at this absolute path, or a helper that it imports, touches the whole process. */
export function needsOwnProcess(testFile: string): boolean {
  const reached = new Set([testFile]);
  for (const file of reached) {
    const module = modules.get(file) ?? read(file);
    modules.set(file, module);
    if (module.isProcessWide) return true;
    for (const helper of module.helpers) reached.add(helper);
  }
  return false;
}
