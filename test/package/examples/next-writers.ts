/** What the test adds to `examples/next`, so that each kind of server code writes with `cookies()`. */

const IMPORTS = `import { cookies } from "next/headers";
import { redirect } from "next/navigation";
import { db } from "../../../database";`;

const addAndRedirect = (text: string): string =>
  `await db.withSession(async () => {
  await db.query("insert into notes (text) values ('${text}')");
  redirect("/");
}, { cookies: cookies() });`;

export const WRITER_FILES: Readonly<Record<string, string>> = {
  "app/writes/action/page.tsx": `${IMPORTS}
async function add() { "use server"; ${addAndRedirect("action")} }
export default () => <form action={add} />;`,
  "app/writes/route/route.ts": `${IMPORTS}
export async function POST() { ${addAndRedirect("route")} }`,
  "app/writes/component/page.tsx": `${IMPORTS}
export default async function Page() {
  await db.withSession(() => db.query("update notes set text = text"), { cookies: await cookies() });
  return <li>written</li>;
}`,
};
