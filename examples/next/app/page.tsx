import { desc } from "drizzle-orm";
import { orm } from "../database";
import { notes } from "../schema";
import { inSession } from "../session";

async function write(form: FormData): Promise<void> {
  "use server";
  const text = form.get("text");
  if (typeof text !== "string") return;
  await inSession(() => orm.insert(notes).values({ text: text.slice(0, 1_000) }));
}

export default async function Notes() {
  const found = await inSession(() => orm.select().from(notes).orderBy(desc(notes.id)).limit(100));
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
