/** The component's side of `pravo:provider/provider`: decodes requests, runs the operations, and encodes their results. */

import checkpoint from "pravo:provider/checkpoint@0.2.3";
import { describe } from "../describe.ts";
import { type Diagnostic, diagnose, type Path, ProviderError } from "../diagnostics.ts";
import * as operations from "../operations.ts";
import { type AnyDescribed, type AnyProvider, member } from "../provider.ts";
import { protocolType } from "../timeouts.ts";
import { conform, type Value } from "../values.ts";
import { block } from "./loop.ts";
import { decode, encode } from "./msgpack.ts";
import { decodeUtf8 } from "./text.ts";

type Bytes = Uint8Array;

function lift(owner: AnyDescribed, bytes: Bytes): Value {
  return conform(protocolType(owner), decode(bytes), "host");
}

function lowerPath(path: Path) {
  return path.map((step) => {
    if (typeof step === "number") {
      return { tag: "index", val: BigInt(step) };
    }
    return typeof step === "string" ? { tag: "attribute", val: step } : { tag: "key", val: step.key };
  });
}

function lowerDiagnostic({ severity, summary, detail, path }: Diagnostic) {
  const readable = (text: string) => String(text).toWellFormed();
  return { severity, summary: readable(summary), detail: readable(detail), path: lowerPath(path) };
}

function lowerObject(object: operations.Stored) {
  return { value: encode(object.value), private: object.private };
}

/** Runs an operation, and returns the WIT record that has its result in `field`. `start` throws if the request cannot be decoded. */
function respond<T>(field: string, start: () => Promise<operations.Outcome<T>>, lower: (value: T) => unknown, withCallers = true) {
  const { value, diagnostics } = block(() => {
    try {
      return start();
    } catch (thrown) {
      return Promise.resolve({ value: undefined, diagnostics: diagnose(thrown) });
    }
  }, withCallers);
  return { [field]: value === undefined ? null : lower(value), diagnostics: diagnostics.map(lowerDiagnostic) };
}

function unsupported(): never {
  throw new ProviderError("Providers in TypeScript have no functions or ephemeral resources");
}

class Configured {
  constructor(
    private readonly provider: AnyProvider,
    private readonly configuration: unknown,
  ) {}

  read(name: string, objects: { value: Bytes; private: Bytes }[]) {
    const resource = member(this.provider.resources, name);
    return objects.map((object) =>
      respond("object", () => operations.read(resource, this.configuration, { ...object, value: lift(resource, object.value) }), lowerObject),
    );
  }

  plan(name: string, requests: { prior: Bytes; config: Bytes; private: Bytes }[]) {
    const resource = member(this.provider.resources, name);
    return requests.map((request) =>
      respond(
        "planned",
        () => operations.plan(resource, this.configuration, lift(resource, request.prior), lift(resource, request.config)),
        ({ planned, replace }) => ({ planned: encode(planned), private: request.private, requiresReplace: replace.map(lowerPath) }),
        resource.plan !== undefined,
      ),
    );
  }

  apply(name: string, request: { prior: Bytes; planned: Bytes; config: Bytes; private: Bytes }) {
    const resource = member(this.provider.resources, name);
    const change = () => ({
      prior: lift(resource, request.prior),
      planned: lift(resource, request.planned),
      config: lift(resource, request.config),
      private: request.private,
    });
    const save = (object: operations.Stored) => checkpoint.save(encode(object.value), object.private);
    return respond("object", () => operations.apply(resource, this.configuration, change(), save), lowerObject);
  }

  import(name: string, id: string) {
    return respond("object", () => operations.importObject(member(this.provider.resources, name), this.configuration, id), lowerObject);
  }

  readData(name: string, config: Bytes) {
    const source = member(this.provider.dataSources, name);
    return respond("value", () => operations.readData(source, this.configuration, lift(source, config)), encode);
  }

  open = unsupported;
  renew = unsupported;
  close = unsupported;
}

/** The exports for a provider. This runs during the build, so a definition that cannot work fails there. */
export function serve(provider: AnyProvider, version: string) {
  const schema = encode(describe(provider, version));
  const validate = (owner: AnyDescribed, config: Bytes) =>
    respond("value", () => operations.validate(owner, lift(owner, config)), String, false).diagnostics;
  return {
    Configured,
    schema: () => schema,
    validateProvider: (config: Bytes) => validate(provider, config),
    validate: (kind: string, name: string, config: Bytes) =>
      validate(kind === "data" ? member(provider.dataSources, name) : member(provider.resources, name), config),
    upgrade: ({ typeName, schemaVersion, json }: { typeName: string; schemaVersion: bigint; json: Bytes }) =>
      respond("value", () => operations.upgrade(member(provider.resources, typeName), Number(schemaVersion), decodeUtf8(json)), encode, false),
    callFunction: unsupported,
    configure: (config: Bytes) =>
      respond(
        "configured",
        () => operations.configure(provider, lift(provider, config)),
        ({ configuration }) => new Configured(provider, configuration),
      ),
  };
}
