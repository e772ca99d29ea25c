/**
 * Keeps the token in `sessionStorage`, for this tab only, and out of the address bar.
 *
 * @module
 */

const KEY = "holdfast-token";

/** Moves the token from the URL (`#token=…`) into storage and returns it. Falls back to the stored token. */
export function takeToken(): string | undefined {
  const given = new URLSearchParams(location.hash.slice(1)).get("token");
  if (given !== null) {
    history.replaceState(null, "", location.pathname + location.search);
    const token = withoutWrapping(given);
    keepToken(token);
    return token;
  }
  return sessionStorage.getItem(KEY) ?? undefined;
}

/** Removes what chats, mail and documents put around a token: quotes of any kind, spaces, invisible marks, `Bearer`. */
export function withoutWrapping(pasted: string): string {
  return pasted.replaceAll(/\p{Cf}/gu, "")
    .replaceAll(/^[\s`\p{Quotation_Mark}]*(?:bearer\s+)?|[\s`\p{Quotation_Mark}]+$/giu, "");
}

export function keepToken(token: string): void {
  sessionStorage.setItem(KEY, token);
}

export function forgetToken(): void {
  sessionStorage.removeItem(KEY);
}
