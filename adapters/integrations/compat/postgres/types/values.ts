/**
 * The types of parameters, and of what `sql(…)` returns.
 *
 * @module
 */

// oxlint-disable typescript/no-explicit-any -- programs rely on columns of the type `any`

/** A value that needs no serializer. */
export type Serializable = string | number | bigint | boolean | Date | Uint8Array | null;
/** A parameter: anything but `undefined`. */
export type SerializableParameter<T = never> = T | NonNullable<unknown> | null;
/** A value of a template. */
export type ParameterOrFragment<T = never> = SerializableParameter<T>;
/** A value of `sql.unsafe()`. */
export type ParameterOrJSON<T = never> = SerializableParameter<T>;
/** A value of `sql.json()`. */
export type JSONValue = SerializableParameter;

/** A row of `values`. */
export type EscapableArray = readonly SerializableParameter[];

/** A value with its type, as from `sql.json()`. */
export interface Parameter<T = any> {
  /** The value. */
  readonly value: T;
  /** The OID of its type; 0: the server infers it. */
  readonly type: number;
}
/** The result of `sql.array()`. */
export type ArrayParameter<T extends readonly any[] = readonly any[]> = Parameter<T>;

/** The result of `sql(…)`. The keyword before it decides what it stands for. */
export interface Helper<First = any, Rest extends readonly any[] = readonly any[]> {
  /** Names, values or rows. */
  readonly first: First;
  /** The columns to take. */
  readonly rest: Rest;
}
