/** The operations of the component protocol, on decoded values. The component and `Lab` both call these. */

import { type Diagnostic, diagnose, hasErrors, type Path, ProviderError } from "./diagnostics.ts";
import { host } from "./host.ts";
import { parseJson } from "./json.ts";
import { amended, plannedForUpdate, planObject, replacements, respelled, withDefaults, withRecordedValues, withWriteOnly } from "./plan.ts";
import { type AnyDataSource, type AnyDescribed, type AnyProvider, type AnyResource, objectType, type Reporter } from "./provider.ts";
import { acceptAttribute, type ReturnedObject } from "./results.ts";
import { protocolType, storedTimeouts, timeoutMs, withoutTimeouts, withTimeoutsOf } from "./timeouts.ts";
import { problems } from "./validate.ts";
import {
  conform,
  conformAttribute,
  type Entries,
  equal,
  expose,
  isEntries,
  isKnown,
  knownPart,
  mapEntries,
  part,
  UNKNOWN,
  type Value,
} from "./values.ts";

/** A result and its diagnostics. A failed operation has no value, or a partial one. */
export interface Outcome<T> {
  readonly value: T | undefined;
  readonly diagnostics: Diagnostic[];
}

/** An object with its private data. The value is null if the object does not exist. */
export interface Stored {
  readonly value: Value;
  readonly private: Uint8Array;
}

export interface Change {
  readonly prior: Value;
  readonly planned: Value;
  readonly config: Value;
  readonly private: Uint8Array;
}

/** Runs the provider's code, and collects its warnings and errors. It succeeds only if the work that it has started does. */
async function attempt<T>(operation: (reporter: Reporter, diagnostics: Diagnostic[]) => Promise<T>): Promise<Outcome<T>> {
  const diagnostics: Diagnostic[] = [];
  const warn: Reporter["warn"] = (summary, detail = "", path = []) => void diagnostics.push({ severity: "warning", summary, detail, path });
  const { stalled, tasks } = host();
  let [value, errors]: [T | undefined, Diagnostic[]] = [undefined, []];
  try {
    value = await Promise.race([operation({ warn }, diagnostics), stalled]);
  } catch (thrown) {
    errors = diagnose(thrown);
  }
  // Even after a failure, a concurrent request may still create the object and save it.
  const late = await tasks.finish(errors.length > 0);
  return { value: hasErrors(late) ? undefined : value, diagnostics: [...diagnostics, ...errors, ...late] };
}

const asState = (owner: AnyDescribed, value: Value) => expose(objectType(owner), value, "state") as never;
const asPlanned = (owner: AnyDescribed, value: Value) => expose(objectType(owner), value, "planned") as never;
const asConfig = (owner: AnyDescribed, value: Value) => asPlanned(owner, withDefaults(objectType(owner), value));

function returned(result: unknown, operation: string) {
  if (!isEntries(result)) {
    throw new ProviderError("The provider returned no object", `${operation} must return an object. This is a bug in the provider.`);
  }
  return result;
}

export function validate(owner: AnyDescribed, config: Value): Promise<Outcome<void>> {
  return attempt(async (reporter, diagnostics) => {
    diagnostics.push(...problems(protocolType(owner), config));
    if (diagnostics.length === 0 && isKnown(withoutTimeouts(owner, config))) {
      await owner.validate?.(asConfig(owner, config), reporter);
    }
  });
}

export function configure(provider: AnyProvider, config: Value): Promise<Outcome<{ configuration: unknown }>> {
  return attempt(async (reporter) => ({ configuration: await provider.configure?.(asConfig(provider, config), reporter) }));
}

/** Removed attributes are dropped, and missing ones are null. */
export function upgrade(resource: AnyResource, version: number, json: string): Promise<Outcome<Value>> {
  const unreadable = (detail: string): never => {
    throw new ProviderError("The record cannot be read", detail);
  };
  return attempt(async () => {
    const record = parseJson(json, () => unreadable("It has a number that JavaScript would round.")) as Value;
    let stored: unknown = withoutTimeouts(resource, record);
    if (version !== (resource.version ?? 0)) {
      stored = resource.upgrade
        ? await resource.upgrade(version, returned(stored, "pravo"))
        : unreadable(`There is no upgrade from version ${version}.`);
    }
    const upgraded = conform(objectType(resource), returned(stored, "upgrade"), "partial");
    return withTimeoutsOf(resource, upgraded, { timeouts: storedTimeouts(record) });
  });
}

export function plan(
  resource: AnyResource,
  configuration: unknown,
  prior: Value,
  wholeConfig: Value,
): Promise<Outcome<{ planned: Value; replace: Path[] }>> {
  return attempt(async (reporter) => {
    // Without the time limits, a change of only those looks like no change, so it makes nothing unknown.
    const config = withoutTimeouts(resource, wholeConfig);
    if (config === null) {
      return { planned: null, replace: [] };
    }
    const [type, requested] = [objectType(resource), new Set<string>()];
    let planned = planObject(type, prior, config);
    if (resource.plan && isKnown(config)) {
      const context = { ...reporter, configuration, replace: (name: string) => void requested.add(name) };
      const result = await resource.plan(asState(resource, prior), asPlanned(resource, withWriteOnly(type, planned, config)), context);
      planned = amended(type, planned, withDefaults(type, config), returned(result, "plan"));
    }
    const attributes = mapEntries(type.attributes, (attribute, name) => (requested.has(name) ? { ...attribute, replace: true } : attribute));
    // A computed attribute that becomes unknown counts as a change only at the hook's request.
    const recomputed = [...requested].filter((name) => part(planned, name) === UNKNOWN).map((name) => [name]);
    const replace = prior === null ? [] : [...replacements({ ...type, attributes }, prior, config, planned), ...recomputed];
    return { planned: withTimeoutsOf(resource, planned, wholeConfig), replace };
  });
}

/** Only an explicit `null` means that the object is gone. */
export function read(resource: AnyResource, configuration: unknown, recorded: Stored): Promise<Outcome<Stored>> {
  return attempt(async (reporter) => {
    const context = { ...reporter, configuration, private: recorded.private };
    const result = await resource.read(asState(resource, recorded.value), context);
    if (result === null) {
      return { value: null, private: context.private };
    }
    const found: ReturnedObject = { origin: "read", object: returned(result, "read"), record: recorded.value, isAligned: false, path: [] };
    const accepted = mapEntries(resource.attributes, (attribute, name) => acceptAttribute(found, attribute, name));
    const value = respelled(objectType(resource), accepted, recorded.value);
    return { value: withTimeoutsOf(resource, value, recorded.value), private: context.private };
  });
}

export function importObject(resource: AnyResource, configuration: unknown, id: string): Promise<Outcome<Stored>> {
  return attempt(async (reporter) => {
    if (!resource.import) {
      throw new ProviderError("This resource type does not support import");
    }
    const context = { ...reporter, configuration, private: new Uint8Array() };
    const object = returned(await resource.import(id, context), "import");
    const value = mapEntries(resource.attributes, (attribute, name) =>
      attribute.writeOnly ? null : conformAttribute(attribute, object, name, "partial"),
    );
    // The service may not reveal an attribute. Without its default, the first plan would change or even replace the object.
    return { value: withTimeoutsOf(resource, withDefaults(objectType(resource), value), null), private: context.private };
  });
}

export function readData(source: AnyDataSource, configuration: unknown, config: Value): Promise<Outcome<Value>> {
  return attempt(async (reporter) => {
    const result = await source.read(asConfig(source, config), { ...reporter, configuration });
    const type = objectType(source);
    return respelled(type, conform(type, returned(result, "read"), "result"), withDefaults(type, config));
  });
}

/** Creates, updates or deletes. Once an object is known to exist, the outcome has it, whatever else goes wrong. */
export async function apply(
  resource: AnyResource,
  configuration: unknown,
  change: Change,
  checkpoint?: (object: Stored) => void,
): Promise<Outcome<Stored>> {
  const { prior, planned } = change;
  if (changesOnlyTimeouts(resource, change)) {
    return { value: { value: planned, private: change.private }, diagnostics: [] };
  }

  const { tasks } = host();
  const context = { configuration, private: change.private, timeoutMs: timeoutMs(resource, prior, planned) };
  let saved: Value | undefined;
  const outcome = await attempt(async (reporter, diagnostics) => {
    const partial = (object: unknown) => {
      // Work that was abandoned must not save into another operation.
      if (tasks.stage !== "closed") {
        saved = salvage(resource, change, { origin: "partial", object, saved }, diagnostics);
        checkpoint?.({ value: saved, private: context.private });
      }
    };
    const object = await perform(resource, change, Object.assign(context, reporter, { partial }));
    const value = planned === null ? null : salvage(resource, change, { origin: prior === null ? "create" : "update", object, saved }, diagnostics);
    // Work that was not awaited may still fail. The result of an update is then untrue, but that of a create has the object's ID.
    saved = prior === null ? value : saved;
    return value;
  });
  const value = outcome.value === undefined ? saved : outcome.value;
  return { value: value === undefined ? undefined : { value, private: context.private }, diagnostics: outcome.diagnostics };
}

function changesOnlyTimeouts(resource: AnyResource, { prior, planned }: Change): boolean {
  return resource.userTimeouts === true && prior !== null && equal(objectType(resource), planned, prior);
}

function perform(resource: AnyResource, { prior, planned, config }: Change, context: Parameters<AnyResource["create"]>[1]): unknown {
  const type = objectType(resource);
  if (planned === null) {
    return resource.delete(asState(resource, prior), context);
  }
  if (prior === null) {
    return resource.create(asPlanned(resource, withWriteOnly(type, planned, config)), context);
  }
  if (!resource.update) {
    throw new ProviderError("This resource type cannot be updated in place");
  }
  const wanted = withWriteOnly(type, plannedForUpdate(type, planned, prior, config), config);
  return resource.update(asState(resource, prior), asPlanned(resource, wanted), context);
}

/** An object that the provider's code has reported during a change. */
interface ReportedObject {
  readonly origin: "create" | "update" | "partial";
  readonly object: unknown;
  /** What the earlier calls of `partial` have saved. */
  readonly saved: Value | undefined;
}

/** The object to record. An attribute that is not usable is reported and keeps its last known value, so that the object is not lost. */
function salvage(resource: AnyResource, { prior, planned, config }: Change, reported: ReportedObject, diagnostics: Diagnostic[]): Value {
  const { origin, saved } = reported;
  const type = objectType(resource);
  const lastKnown = saved ?? prior ?? knownPart(planned);
  const expected = prior === null ? planned : withRecordedValues(type, planned, lastKnown, config);

  // The result of an update has the elements of the plan, whereas `partial` may report any mixture of old and new elements.
  const isAligned = origin === "update";
  const object: Entries = isEntries(reported.object) ? reported.object : {};
  const returnedObject: ReturnedObject = { origin, object, record: isAligned ? expected : lastKnown, isAligned, path: [] };

  const accepted = mapEntries(resource.attributes, (attribute, name) => {
    try {
      return acceptAttribute(returnedObject, attribute, name);
    } catch (thrown) {
      diagnostics.push(...diagnose(thrown));
      return part(lastKnown, name);
    }
  });
  return withTimeoutsOf(resource, respelled(type, accepted, expected), planned ?? prior);
}
