/** What the identity in the result of a change says about its object. These are the host's rules. */

import type { Diagnostic } from "../diagnostics.ts";
import type { Change } from "../operations.ts";
import type { AnyResource } from "../provider.ts";
import type { Attributes } from "../schema.ts";
import { part, UNKNOWN, type Value } from "../values.ts";

/** Zero may be a real ID. */
function isEmpty(value: Value): boolean {
  return value === null || value === UNKNOWN || value === "" || value === false || (typeof value === "object" && Object.keys(value).length === 0);
}

function identity(attributes: Attributes, { planned }: Change, object: Value) {
  return Object.entries(attributes)
    .filter(([, attribute]) => attribute.identity)
    .map(([name, { mode }]) => ({
      name,
      isSet: !isEmpty(part(object, name)),
      isConfigurable: mode !== "computed",
      isComputed: part(planned, name) === UNKNOWN,
    }));
}

/** The error for an identity that the provider had to compute, and has left wholly empty. */
export function emptyIdentity(attributes: Attributes, change: Change, object: Value): Diagnostic | undefined {
  const parts = identity(attributes, change, object);
  const wasSet = change.prior === null || identity(attributes, change, change.prior).some(({ isSet }) => isSet);
  if (!wasSet || parts.some(({ isSet }) => isSet) || !parts.some(({ isComputed }) => isComputed)) {
    return undefined;
  }
  const detail = `It has to set ${parts.map(({ name }) => name).join(" and ")}, without which the object cannot be found again.`;
  return { severity: "error", summary: "The result has an empty identity", detail, path: [] };
}

/** Whether the configuration has chosen the identity. Only an ID that the service has issued shows that an object is new. */
function hasConfiguredIdentity(attributes: Attributes, change: Change, object: Value): boolean {
  const parts = identity(attributes, change, object).filter(({ isSet }) => isSet);
  return parts.some((one) => one.isConfigurable && !one.isComputed) && !parts.some((one) => !one.isConfigurable && one.isComputed);
}

/** Whether pravo records the object of a failed create. It does not if the object cannot be found again, or may have existed before. */
export function recordsFailedCreate({ attributes, confirmsCreate }: AnyResource, change: Change, object: Value): boolean {
  const isIncomplete = identity(attributes, change, object).some(({ name, isComputed }) => isComputed && part(object, name) === null);
  return !isIncomplete && (confirmsCreate === true || !hasConfiguredIdentity(attributes, change, object));
}
