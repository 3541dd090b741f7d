import assert from "node:assert/strict";
import { LabError } from "@pravo/sdk/testing";

/** The error of a step that has to fail. */
export async function failure(step: Promise<unknown>): Promise<LabError> {
  const thrown = await step.then(
    () => assert.fail("the step succeeded"),
    (error: unknown) => error,
  );
  assert.ok(thrown instanceof LabError, String(thrown));
  return thrown;
}
