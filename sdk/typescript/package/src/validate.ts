/** Runs the checks of a configuration's attributes. */

import { type Diagnostic, formatPath, type Path, ProviderError } from "./diagnostics.ts";
import { isJson } from "./json-text.ts";
import { withDefaults } from "./plan.ts";
import type { Attribute, ScalarType, Type } from "./schema.ts";
import { elementPath, expose, isKnown, isList, part, UNKNOWN, type Value } from "./values.ts";

type Range = Pick<Attribute, "minimum" | "maximum">;

/** The problems of the known parts of a configured value. `range` comes from the attribute that the value belongs to. */
export function problems(type: Type, value: Value, path: Path = [], range: Range = {}): Diagnostic[] {
  if (value === null || value === UNKNOWN) {
    return [];
  }
  if (type.kind === "object") {
    return Object.entries(type.attributes).flatMap(([name, attribute]) => attributeProblems(attribute, part(value, name), [...path, name]));
  }
  if ("element" in type) {
    const keys = isList(value) ? [...value.keys()] : Object.keys(value);
    return keys.flatMap((key) => problems(type.element, part(value, key), elementPath(type, path, key), range));
  }
  return report(scalarProblem(type, value) ?? rangeProblem(range, value), path);
}

/** The provider's own check runs last, so that it can rely on the type's. */
function attributeProblems(attribute: Attribute, value: Value, path: Path): Diagnostic[] {
  const { type, validate } = attribute;
  const inner = problems(type, value, path, attribute);
  if (inner.length > 0 || !validate || value === null || !isKnown(value)) {
    return inner;
  }
  return report(validate(expose(type, withDefaults(type, value), "planned") as never), path);
}

function scalarProblem({ choices, isInteger, isJsonText }: ScalarType, value: Value): string | undefined {
  if (isInteger && !Number.isInteger(value)) {
    return "It must be a whole number.";
  }
  if (choices && !choices.includes(value as string)) {
    return `It must be one of ${choices.map((choice) => `"${choice}"`).join(", ")}.`;
  }
  // The parser's own message would quote the text, which may be a secret.
  return isJsonText && !isJson(value as string) ? "It must be valid JSON." : undefined;
}

function rangeProblem({ minimum, maximum }: Range, value: Value): string | undefined {
  if (typeof value !== "number" && typeof value !== "bigint") {
    return undefined;
  }
  if (minimum !== undefined && value < minimum) {
    return `It must be at least ${minimum}.`;
  }
  return maximum !== undefined && value > maximum ? `It must be at most ${maximum}.` : undefined;
}

function report(problem: string | undefined, path: Path): Diagnostic[] {
  return problem === undefined ? [] : [new ProviderError(`Invalid value for ${formatPath(path)}`, problem, path)];
}
