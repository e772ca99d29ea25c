/**
 * Lets a tag be passed where a library asks for a tag of postgres.js 3 or 4. No single type can be both: their results
 * have private brands, and `array` is a function in 3 and `never` in 4.
 *
 * So each tag is the intersection of its members and {@link Whole}. TypeScript accepts an intersection if one side fits
 * by itself, and by itself a {@link Member} is `never`, which fits anything. When a member is read, `this` is the whole
 * intersection, and it has its own type.
 *
 * @module
 */

/** Completes the members of a tag. */
export interface Whole {
  /** Exists only in the types. */
  readonly "~whole"?: undefined;
}

/** A member of a tag, of the type `T`. */
export type Member<Self, T> = "~whole" extends keyof Self ? T : never;
