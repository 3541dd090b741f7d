/** What happens if a provider uses something that `pravo.needs` lacks, both in the component and in `Lab`. */

import type { Diagnostic } from "./diagnostics.ts";

/** `pravo.needs` in package.json, as far as the SDK reads it. */
export interface Needs {
  readonly clock?: boolean;
  readonly random?: boolean;
  readonly env?: readonly string[];
  readonly net?: unknown;
  readonly reads?: unknown;
}

export function requireNeed(needs: Needs, need: "clock" | "random"): void {
  if (!needs[need]) {
    const use = need === "clock" ? "reads the date" : "asks for randomness";
    throw new Error(`the provider ${use}, so its author has to add "${need}": true to pravo.needs in package.json`);
  }
}

/** A provider also sees the variables for which it gets placeholders. */
export function declaresVariable({ env = [], net }: Needs, name: string): boolean {
  return env.includes(name) || (Array.isArray(net) && net.some((grant) => Object.hasOwn(grant?.credential?.placeholder?.env ?? {}, name)));
}

export function undeclaredVariable(name: string): Diagnostic {
  const detail = `Its author has to add ${JSON.stringify(name)} to pravo.needs.env in package.json.`;
  return { severity: "warning", summary: `The provider cannot see the variable ${name}`, detail, path: [] };
}
