/**
 * The public fields and methods of a declared type, through `extends`, `&`, `|`, `Pick` and `Omit`.
 *
 * @module
 */

import type { ESTree } from "rolldown/utils";
import { codeOf, type Doc, docOf, lookUp, type Source, tagOf } from "./declarations.ts";

/** A field, a getter, or one overload of a method. */
export interface Member {
  readonly name: string;
  readonly source: Source;
  readonly doc: Doc;
  /** The type of a field, or a method's signature from its type parameters on. */
  readonly code: string;
  /** The type of a field; `undefined` for a method. */
  readonly type: ESTree.Node | undefined;
  readonly isOptional: boolean;
}

/** The members of a type, without `@internal` ones. A class has its own, and those of a base class with `@ignore`. */
export function membersOf(source: Source, node: ESTree.Node): Member[] {
  const within = (nodes: readonly ESTree.Node[]): Member[] =>
    nodes.flatMap((inner) => membersOf(source, inner));
  if (node.type === "ClassDeclaration") {
    return withInherited(within(withoutImplementations(source, node)), ofHiddenBase(source, node));
  }
  if (node.type === "TSInterfaceDeclaration") {
    return withInherited(within(node.body.body), within(node.extends));
  }
  if (node.type === "TSTypeAliasDeclaration") return within([node.typeAnnotation]);
  if (node.type === "TSTypeLiteral") return within(node.members);
  if (node.type === "TSIntersectionType" || node.type === "TSUnionType") return within(node.types);
  if (node.type === "TSTypeReference" || node.type === "TSInterfaceHeritage") {
    const name = codeOf(source, "typeName" in node ? node.typeName : node.expression);
    return referenced(source, name, node.typeArguments?.params ?? []);
  }
  const member = memberOf(source, node);
  const isPublic = member !== undefined && tagOf(member.doc, "internal") === undefined &&
    !/^(?:#|Symbol\.|constructor$)/.test(member.name);
  return isPublic ? [member] : [];
}

/** The members of a base class that is not exported, with the subclass's arguments for its type parameters. */
export function ofHiddenBase(source: Source, node: ESTree.Class): Member[] {
  const [base] = node.superClass ? lookUp(source, codeOf(source, node.superClass)) : [];
  if (base?.node.type !== "ClassDeclaration" || tagOf(base.doc, "ignore") === undefined) return [];
  const given = new Map(
    base.node.typeParameters?.params.map((
      { name },
      at,
    ) => [name.name, node.superTypeArguments?.params[at]]),
  );
  const substitute = (word: string): string => {
    const argument = given.get(word);
    return argument === undefined ? word : codeOf(source, argument);
  };
  return membersOf(base.source, base.node)
    .map((one) => ({ ...one, code: one.code.replace(/\w+/g, substitute) }));
}

/** A member that is declared again replaces the inherited one, and keeps that one's comment if it has none. */
function withInherited(own: readonly Member[], inherited: readonly Member[]): Member[] {
  const described = own.map((one) => {
    const parent = inherited.find(({ name }) => name === one.name);
    return parent !== undefined && one.doc.text === "" ? { ...one, doc: parent.doc } : one;
  });
  return [...described, ...inherited.filter(({ name }) => !own.some((one) => one.name === name))];
}

/** The constructors that a class declares for its users. Its code begins with the parameters. */
export function constructorsOf(source: Source, node: ESTree.Node): Member[] {
  if (node.type !== "ClassDeclaration") return [];
  return withoutImplementations(source, node).flatMap((one) => memberOf(source, one) ?? [])
    .filter(({ name, doc }) => name === "constructor" && tagOf(doc, "internal") === undefined);
}

function referenced(source: Source, name: string, [of, keys]: readonly ESTree.Node[]): Member[] {
  if (of === undefined || !["Pick", "Omit", "Partial", "Readonly"].includes(name)) {
    return lookUp(source, name).flatMap((found) => membersOf(found.source, found.node));
  }
  const listed = keys === undefined ? "" : codeOf(source, keys);
  return membersOf(source, of).filter((one) =>
    listed.includes(`"${one.name}"`) === (name === "Pick")
  );
}

/** The implementation of an overloaded method cannot be called by its own signature. */
function withoutImplementations(source: Source, { body: { body } }: ESTree.Class): ESTree.Node[] {
  const methods = body.filter((one) =>
    one.type === "MethodDefinition"
  ) as ESTree.MethodDefinition[];
  const overloaded = methods.filter(({ value }) => !value.body).map(({ key }) =>
    codeOf(source, key)
  );
  return body.filter((one) =>
    one.type !== "MethodDefinition" || !one.value.body ||
    !overloaded.includes(codeOf(source, one.key))
  );
}

function memberOf(source: Source, node: ESTree.Node): Member | undefined {
  if (node.type === "TSCallSignatureDeclaration") {
    const [doc, code] = [docOf(source, node), codeOf(source, node)];
    return { name: "(call)", source, doc, code, type: undefined, isOptional: false };
  }
  if (!("key" in node)) return undefined;
  const isOptional = "optional" in node && node.optional === true;
  const named = { name: codeOf(source, node.key), source, doc: docOf(source, node), isOptional };
  const field = (type: ESTree.Node | undefined): Member | undefined =>
    type && { ...named, type, code: codeOf(source, type) };
  // An error's `name` is described with its parent.
  if (node.type === "PropertyDefinition" && node.declare && named.name === "name") return undefined;
  if (
    node.type === "PropertyDefinition" && !node.typeAnnotation && node.value?.type === "Literal"
  ) {
    // An override, such as an error's `name`, is described with its parent.
    if (node.override === true) return undefined;
    const code = node.readonly === true ? codeOf(source, node.value) : typeof node.value.value;
    return { ...named, type: node.value, code };
  }
  if (node.type === "TSPropertySignature" || node.type === "PropertyDefinition") {
    return field(node.typeAnnotation?.typeAnnotation);
  }
  const method = node.type === "MethodDefinition" ? node : undefined;
  if (method?.kind === "get") return field(method.value.returnType?.typeAnnotation);
  const end = method?.value.body?.start ?? node.end;
  const code = codeOf(source, { start: node.key.end, end }).replace(/^\?/, "");
  return { ...named, type: undefined, code };
}
