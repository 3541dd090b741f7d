/** Decides whether a request may be sent before the apply. It must agree with host/crates/model/src/capability/request.rs. */

import { unescape as decode } from "node:querystring";
import { type HttpRequest, isWrite } from "../http.ts";
import { mayMutate } from "./graphql.ts";
import { jsonObject, splitPair } from "./parameters.ts";
import { includesHost, matches } from "./rules.ts";

/** The headers and parameters that make a server treat a request as having a different method or path. */
const OVERRIDE_HEADERS = ["x-http-method-override", "x-http-method", "x-method-override", "x-original-url", "x-rewrite-url"];
const OVERRIDE_PARAMETERS = ["_method", ".method", "_httpmethod", "$httpmethod", "x-http-method-override"];

/** Why a request does not count as a read, or `undefined` if it does. */
export function whyNotRead(request: HttpRequest, rules: readonly string[]): string | undefined {
  const url = new URL(request.url);
  if (mayMutate(request)) {
    return "no rule in reads admits a GraphQL request that has a mutation or a subscription, or does not show its query";
  }
  if (isWrite(request) && !isDeclared(request, url, rules)) {
    return `if this request changes nothing, add "${ruleFor(request, url)}" to pravo.needs.reads in package.json`;
  }
  const override = findOverride(request, url);
  return override && `${override} can turn a read into a write`;
}

/** The rule that would allow a request. */
export function ruleFor({ method }: HttpRequest, url: URL): string {
  return `${method} ${url.pathname}${url.search.replace(/=[^&]*/g, "=*")}`;
}

/** The part of a request that could change its method or path. */
export function findOverride(request: HttpRequest, url: URL): string | undefined {
  const inHeader = Object.keys(request.headers).find((name) => OVERRIDE_HEADERS.includes(name.replaceAll("_", "-")));
  return inHeader ?? overrideInForm(url.search.slice(1)) ?? overrideInBody(request);
}

/** The host of a URL, with its port. */
export function serverOf(url: URL): string {
  return `${url.hostname}:${url.port || (url.protocol === "https:" ? 443 : 80)}`;
}

export function isDeclared({ method, headers }: HttpRequest, url: URL, rules: readonly string[]): boolean {
  const server = serverOf(url);
  const isDeclaredFor = (host: string) => rules.some((rule) => matches(rule, method, host, url));
  // The Host header selects one of the sites on a server.
  const site = headers.host ?? server;
  return isDeclaredFor(server) && (isDeclaredFor(site) || includesHost(site, server));
}

/** Web frameworks read parameters from forms, and from the JSON of a `POST`. */
function overrideInBody({ method, headers, body }: HttpRequest): string | undefined {
  const type = headers["content-type"] ?? "";
  const [isForm, isJson] = [/^\s*$|urlencoded|multipart\//i.test(type), method === "POST" && /json/i.test(type)];
  if ((headers["content-encoding"] ?? "identity").toLowerCase() !== "identity") {
    return isForm || isJson ? "a form or JSON that is compressed" : undefined;
  }
  const text = new TextDecoder().decode(body ?? undefined);
  const inForm = isForm ? (overrideInForm(text) ?? overrideInMultipart(text)) : undefined;
  return inForm ?? (isJson ? jsonObject(text)?.find(([name]) => isOverride(name))?.[0] : undefined);
}

function overrideInForm(form: string): string | undefined {
  // Parsers drop spaces and brackets around a name, and cut it off at a NUL.
  const names = form.split(/[&;]/).flatMap((pair) => decode(splitPair(pair)[0]).match(/[^ +[\]\0]+/) ?? []);
  return names.find(isOverride);
}

function overrideInMultipart(body: string): string | undefined {
  const text = body.toLowerCase().replace(/["'\\ ]/g, "");
  return OVERRIDE_PARAMETERS.find((name) => text.includes(`name=${name}`));
}

function isOverride(parameter: string): boolean {
  return OVERRIDE_PARAMETERS.includes(parameter.toLowerCase());
}
