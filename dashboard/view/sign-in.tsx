/**
 * The sign-in form, which takes a token.
 *
 * @module
 */

import type { JSX } from "preact";
import { withoutWrapping } from "../feed/token.ts";
import { fieldOf } from "./field.ts";
import { Logo } from "./icons.tsx";

export interface SignInProps {
  /** Why the last sign-in failed, or the token was rejected. */
  readonly problem: string | undefined;
  readonly isBusy: boolean;
  readonly onToken: (token: string) => void;
}

export function SignIn({ problem, isBusy, onToken }: SignInProps): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    onToken(withoutWrapping(fieldOf(form, "token")));
  };
  return (
    <main class="sign-in">
      <form onSubmit={submit}>
        <h1>
          <Logo /> holdfast
        </h1>
        {/* Password managers need a user name to save the token under. */}
        <input type="text" autocomplete="username" value="holdfast" readOnly hidden />
        <label>
          Token
          <input
            name="token"
            type="password"
            required
            autocomplete="current-password"
            spellcheck={false}
            aria-describedby="about"
            aria-invalid={problem !== undefined}
          />
        </label>
        {problem !== undefined && <p class="problem" role="alert">{problem}</p>}
        <button type="submit" class="strong" disabled={isBusy}>
          {isBusy ? "Signing in …" : "Sign in"}
        </button>
        <p id="about" class="none">
          The <code>stats</code> scope lets you view the endpoints, and <code>admin</code>{" "}
          lets you manage them. The token is stored for this tab only.
        </p>
      </form>
    </main>
  );
}
