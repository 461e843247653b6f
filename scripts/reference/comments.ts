import {
  type DeclarationReflection,
  type ProjectReflection,
  type Reflection,
  ReflectionKind,
} from "typedoc";

export interface Example {
  /** Such as `spanmq/admin.Admin.status`. */
  readonly owner: string;
  readonly code: string;
}

/** The names of the interfaces whose properties a caller sets. */
const inputName =
  /(Options|Props|Request|Query|Filter|Ref|Settings|Limits|Access|Attributes|User)$|^(Local|Existing|TestMessage|FailoverBroker)/;

/** Returns the exports, methods, options and numbers that have no description. */
export function listUndocumented(project: ProjectReflection): string[] {
  return project
    .getChildrenByKind(ReflectionKind.Module)
    .flatMap((module) => [module, ...listExports(module)])
    .flatMap((declaration) => [declaration, ...listMembersToDescribe(declaration)])
    .filter((declaration) => !isDescribed(declaration))
    .map((declaration) => declaration.getFriendlyFullName());
}

/** Returns the code of each `@example`. */
export function listExamples(project: ProjectReflection): Example[] {
  return Object.values(project.reflections).flatMap((reflection) =>
    (reflection.comment?.getTags("@example") ?? []).map(({ content }) => ({
      owner: reflection.getFriendlyFullName(),
      code: content.map(({ text }) => text.replace(/^```.*$/gm, "")).join(""),
    })),
  );
}

/** Omits the page of unexported types, and what another entry point's page describes. */
function listExports({ children = [] }: DeclarationReflection): DeclarationReflection[] {
  return children.filter(
    (child) => !child.kindOf([ReflectionKind.Module, ReflectionKind.Reference]),
  );
}

/**
 * A class's comment covers its constructor. A result's field, such as `broker`, needs a comment
 * only if it is a number, because a number has a unit.
 */
function listMembersToDescribe(owner: DeclarationReflection): DeclarationReflection[] {
  if (owner.kindOf(ReflectionKind.Module)) return [];
  const needsAll = owner.kindOf(ReflectionKind.Class) || inputName.test(owner.name);
  return (owner.children ?? []).filter((member) => {
    if (member.kindOf(ReflectionKind.Constructor)) return false;
    if (member.name === "name" && owner.name.endsWith("Error")) return false;
    return needsAll || !member.kindOf(ReflectionKind.Property) || String(member.type) === "number";
  });
}

function isDescribed(declaration: DeclarationReflection): boolean {
  const { type } = declaration;
  const signatures = (
    type?.type === "reflection" ? type.declaration : declaration
  ).getNonIndexSignatures();
  return hasSummary(declaration) || (signatures.length > 0 && signatures.every(hasSummary));
}

/** A tag such as `@default` does not say what the member is for. */
function hasSummary({ comment }: Reflection): boolean {
  return !!comment && comment.summary.length > 0;
}
