/**
 * `instanceof` across copies of holdfast. After a hot reload, a client in `globalThis` throws the classes of the old copy.
 *
 * @module
 */

/** Each of holdfast's error classes declares its name, because a minifier changes `name`. */
interface ErrorClass {
  readonly holdfastClass?: string;
}

/** Whether the value is an instance of this class, or of the same class of another copy. */
export function isInstance(value: unknown, errorClass: ErrorClass): boolean {
  if (Function.prototype[Symbol.hasInstance].call(errorClass, value)) return true;
  // An application's subclass only inherits a name, and its parent's instances are not its own.
  if (!Object.hasOwn(errorClass, "holdfastClass")) return false;
  let prototype = Reflect.getPrototypeOf(Object(value) as object);
  while (prototype !== null) {
    const { constructor } = prototype as { readonly constructor?: ErrorClass };
    if (constructor?.holdfastClass === errorClass.holdfastClass) return true;
    prototype = Reflect.getPrototypeOf(prototype);
  }
  return false;
}
