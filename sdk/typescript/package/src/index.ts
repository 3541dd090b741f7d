/** The SDK for writing pravo providers in TypeScript. `@pravo/sdk/testing` has the test harness. */

export { type Diagnostic, type Path, type PathStep, ProviderError } from "./diagnostics.ts";
export { env, type LogLevel, log, progress, projectId, stopping } from "./host.ts";
export { HttpError, type HttpErrorCode, type HttpResponse, http, pathSegment, type RequestOptions } from "./http.ts";
export {
  type ApplyContext,
  type Context,
  type DataSource,
  defineProvider,
  type PlanContext,
  type Provider,
  type Reporter,
  type Resource,
  type ResourceContext,
} from "./provider.ts";
export {
  type Attribute,
  type Attributes,
  type Check,
  type Config,
  computed,
  optional,
  optionalComputed,
  type Planned,
  required,
  type State,
  type Type,
  t,
  type Updated,
} from "./schema.ts";
export { type Poll, sleep, type WaitOptions, waitFor } from "./wait.ts";
