import { desc } from "drizzle-orm";
import { cookies } from "next/headers";
import { db, orm } from "../database";
import { notes } from "../schema";

async function write(form: FormData): Promise<void> {
  "use server";
  const text = form.get("text");
  if (typeof text !== "string") return;
  await db.withSession(() => orm.insert(notes).values({ text: text.slice(0, 1_000) }), {
    cookies: await cookies(),
  });
}

export default async function Notes() {
  const found = await db.withSession(
    () => orm.select().from(notes).orderBy(desc(notes.id)).limit(100),
    { cookies: await cookies() },
  );
  return (
    <main>
      <h1>Notes</h1>
      <form action={write}>
        <input name="text" aria-label="Note" required maxLength={1_000} />
        <button type="submit">Write</button>
      </form>
      <ul>{found.map((note) => <li key={note.id}>{note.text}</li>)}</ul>
    </main>
  );
}
