/** Run in Vercel's edge runtime by `runtimes.test.ts`: what it tells is put where that finds it. */

import { createHoldfast } from "../../../../mod.ts";
import { journey, type JourneyTask } from "./journey.ts";

/** What the test puts there, and takes from there. */
interface Meeting {
  readonly task: string;
  told?: Promise<string>;
}

const { meeting } = globalThis as unknown as { readonly meeting: Meeting };
const task = JSON.parse(meeting.task) as JourneyTask; // the test's own
meeting.told = journey(task, createHoldfast).then((found) => JSON.stringify(found));
