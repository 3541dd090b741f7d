/** The block `timeouts` of a resource with `userTimeouts`. pravo stores the block with the object, but the provider's code never sees it. */

import { type AnyDescribed, type AnyResource, objectType } from "./provider.ts";
import { type Config, optional, t } from "./schema.ts";
import { isEntries, mapEntries, part, type Value } from "./values.ts";

/** The longest time limit that pravo accepts. */
export const MAX_TIMEOUT_SECONDS = 24 * 60 * 60;
/** pravo's default for its `wall-clock` limit. */
const DEFAULT_TIMEOUT_SECONDS = 2 * 60;

const DURATION = /^(?:(\d+)h)?(?:(\d+)m)?(?:(\d+)s)?$/;

/** The seconds in a duration such as "1h30m", or `undefined` if the value is not an acceptable time limit. */
function parseSeconds(duration: Value): number | undefined {
  const match = typeof duration === "string" ? DURATION.exec(duration) : null;
  if (match === null) {
    return undefined;
  }
  const [, hours = 0, minutes = 0, seconds = 0] = match;
  const total = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  return total >= 1 && total <= MAX_TIMEOUT_SECONDS ? total : undefined;
}

function checkDuration(duration: string): string | undefined {
  const isValid = parseSeconds(duration) !== undefined;
  return isValid ? undefined : 'It must be a duration from 1s to 24h, in whole numbers with the units h, m and s, such as "90s" or "1h30m".';
}

function limitOf(operation: string) {
  return optional(t.string, { validate: checkDuration, description: `How long ${operation} may take, such as \`90s\` or \`1h30m\`.` });
}

export const timeoutAttributes = { create: limitOf("a create"), update: limitOf("an update"), delete: limitOf("a delete") };

/** The time limits that a user can set. */
export type Timeouts = Config<typeof timeoutAttributes>;

type Owner = AnyDescribed & Pick<AnyResource, "userTimeouts">;

/** The type of the objects that pravo sends and receives: the provider's attributes, and the block if the resource has it. */
export function protocolType(owner: Owner) {
  return objectType(owner.userTimeouts ? { attributes: { ...owner.attributes, timeouts: optional(t.object(timeoutAttributes)) } } : owner);
}

export function withoutTimeouts(owner: Owner, object: Value): Value {
  if (!owner.userTimeouts || !isEntries(object)) {
    return object;
  }
  const { timeouts: _, ...attributes } = object;
  return attributes;
}

/** Adds the block of `source` to an object. */
export function withTimeoutsOf(owner: Owner, object: Value, source: Value): Value {
  return owner.userTimeouts && isEntries(object) ? { ...object, timeouts: part(source, "timeouts") } : object;
}

/** The valid limits in a record. An earlier release of the provider may have stored an attribute of its own under the name `timeouts`. */
export function storedTimeouts(record: Value): Value {
  const block = part(record, "timeouts");
  if (!isEntries(block)) {
    return null;
  }
  return mapEntries(timeoutAttributes, (_, operation) => (parseSeconds(part(block, operation)) === undefined ? null : part(block, operation)));
}

/** The time limit of a change, in milliseconds. A deletion has no plan, so its limit comes from the record. */
export function timeoutMs(resource: AnyResource, prior: Value, planned: Value): number {
  const block = resource.userTimeouts ? part(planned ?? prior, "timeouts") : null;
  const operation = planned === null ? "delete" : prior === null ? "create" : "update";
  return 1000 * (parseSeconds(part(block, operation)) ?? resource.timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS);
}
