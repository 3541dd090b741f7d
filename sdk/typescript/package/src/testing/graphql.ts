/** Tells GraphQL's queries from its mutations. It must agree with host/crates/model/src/capability/graphql.rs. */

import { unescape as decode } from "node:querystring";
import { type HttpRequest, isWrite } from "../http.ts";
import { formPairs, jsonArray, jsonObject, type Pairs } from "./parameters.ts";

/** A server might select a stored operation by any parameter but these. */
const PARAMETERS = ["query", "variables", "operationName", "extensions"];

/** Whether a request may run a mutation. At a path that is named after GraphQL, so may one whose document cannot be seen. */
export function mayMutate(request: HttpRequest): boolean {
  const { pathname, search } = new URL(request.url);
  const isEndpoint = /\/graphql(\.[^/]*)?\/?$/i.test(decode(pathname));
  if (!isEndpoint && !isWrite(request)) return false;
  const calls = callsInBody(request);
  if ([formPairs(search.slice(1)), ...calls].flatMap(documents).some(mutates)) return true;
  return isEndpoint && isWrite(request) && !(calls.length > 0 && calls.every(showsDocument));
}

/** Many servers read JSON whatever the content type says. */
function callsInBody({ headers, body }: HttpRequest): Pairs[] {
  const text = new TextDecoder().decode(body ?? undefined);
  const object = jsonObject(text);
  const calls = object ? [object] : (jsonArray(text) ?? []);
  const type = headers["content-type"]?.split(";")[0]?.trim().toLowerCase();
  if (type === "application/x-www-form-urlencoded") calls.push(formPairs(text));
  if (type === "application/graphql") calls.push([["query", text]]);
  return calls;
}

function documents(call: Pairs): string[] {
  return call.filter(([name]) => name.toLowerCase() === "query").flatMap(([, value]) => value ?? []);
}

function showsDocument(call: Pairs): boolean {
  const [document = "", ...others] = documents(call);
  return others.length === 0 && document.includes("{") && !document.includes("\ufffd") && call.every(([name]) => PARAMETERS.includes(name));
}

function mutates(document: string): boolean {
  return document.includes("{") && (keywords(document) ?? document.split(/\W/)).some((word) => word === "mutation" || word === "subscription");
}

/** The word that each definition starts with, or `undefined` if servers could disagree on those. */
function keywords(document: string): string[] | undefined {
  const found: string[] = [];
  let [depth, startsDefinition] = [0, true];
  for (const [token] of document.matchAll(/"""|"[^"\\]*(?:\\.[^"\\]*)*"|#[^\n]*\n?|\w+|["{}()]/gs)) {
    // Servers differ in whether they have block strings, and in which line breaks end a comment.
    if (token === '"""' || token === '"' || /^#.*(\r(?!\n)|[\u2028\u2029])/.test(token)) return undefined;
    if (token === "{" || token === "(") {
      depth++;
      startsDefinition = false;
    } else if (token === "}" || token === ")") {
      if (--depth < 0) return undefined;
      startsDefinition = depth === 0 && token === "}";
    } else if (startsDefinition && /^\w/.test(token)) {
      found.push(token);
      startsDefinition = false;
    }
  }
  return depth === 0 ? found : undefined;
}
