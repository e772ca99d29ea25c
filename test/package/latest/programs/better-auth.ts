import assert from "node:assert/strict";
import { betterAuth } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { Pool } from "holdfast/pg";
import { open } from "./database.ts";

await using db = open({ readPreference: "primaryPreferred" });
const options = {
  database: new Pool(db),
  baseURL: "http://localhost",
  secret: crypto.randomUUID(),
  emailAndPassword: { enabled: true },
  telemetry: { enabled: false },
};
await (await getMigrations(options)).runMigrations();
const { api } = betterAuth(options);
const login = { email: "ada@example.com", password: crypto.randomUUID() };
await api.signUpEmail({ body: { name: "Ada", ...login } });
assert.equal((await api.signInEmail({ body: login })).user.name, "Ada");
