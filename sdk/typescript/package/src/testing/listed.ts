/** Checks a request against the lists for its host. It must agree with host/crates/model/src/capability/listed.rs. */

import type { HttpRequest } from "../http.ts";
import { mayMutate } from "./graphql.ts";
import type { Listing } from "./manifest.ts";
import { findOverride, isDeclared, ruleFor, serverOf } from "./reads.ts";
import { includesHost, withAnyNames } from "./rules.ts";

/** Why a list refuses a request, or `undefined` if none does. Only pravo can judge a list with actions of AWS. */
export function whyNotListed(request: HttpRequest, listings: readonly Listing[], reads: readonly string[]): string | undefined {
  const url = new URL(request.url);
  const lists = listings.filter(({ host, requests }) => includesHost(host, serverOf(url)) && requests.every((rule) => rule.includes("/")));
  if (lists.length === 0) return undefined;
  const isRead = isDeclared(request, url, reads) && !mayMutate(request);
  if (!isRead && !lists.every(({ requests }) => isDeclared(request, url, requests))) {
    return `this request is not listed; add "${withAnyNames(ruleFor(request, url))}" to the host's requests in package.json`;
  }
  const override = findOverride(request, url);
  return override && `${override} could hide a request that is not listed`;
}
