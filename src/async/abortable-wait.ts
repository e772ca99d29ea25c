export * from "./wait.ts";
