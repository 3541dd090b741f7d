//! The headers that differ in every response, and would make every new recording look changed.

use super::format::{Content, Exchange, Outcome};

/// Headers that describe one response rather than the object in it.
const NAMES: [&str; 12] = [
    "age",
    "cf-ray",
    "date",
    "expires",
    "nel",
    "report-to",
    "traceparent",
    "tracestate",
    "via",
    "x-amz-cf-id",
    "x-amz-id-2",
    "x-served-by",
];

/// Parts of the names of such headers, without hyphens. Each service has its own prefix.
const NAME_PARTS: [&str; 11] = [
    "correlationid",
    "processtime",
    "ratelimit",
    "requestid",
    "responsetime",
    "servertiming",
    "servicetime",
    "spanid",
    "traceid",
    "xruntime",
    "xtimer",
];

/// A provider may store this header, so a recording keeps it. Still, it is new for each object that
/// a test creates, so it is no reason to replace a recording.
const LAST_MODIFIED: &str = "last-modified";

/// A shorter value may be in a request by chance.
const MIN_DISTINCT: usize = 8;

fn is_volatile(name: &str) -> bool {
    let joined = name.replace('-', "");
    NAMES.contains(&name) || NAME_PARTS.iter().any(|part| joined.contains(part))
}

/// Removes the volatile headers from all responses. A header stays if a request has its value, as
/// when a provider polls for the result of a request by that request's ID.
pub(super) fn drop_unused_headers(commands: &mut [Vec<Exchange>]) {
    let exchanges = commands.iter().flatten();
    let requests: Vec<String> = exchanges.flat_map(|one| one.request.texts()).collect();
    let is_used = |value: &Content| match value {
        Content::Text(value) => {
            value.len() >= MIN_DISTINCT && requests.iter().any(|text| text.contains(value))
        }
        Content::Binary { .. } => false,
    };

    for exchange in commands.iter_mut().flatten() {
        if let Outcome::Response { headers, .. } = &mut exchange.outcome {
            headers.retain(|(name, value)| !is_volatile(name) || is_used(value));
        }
    }
}

/// An outcome without the headers that do not count when two recordings are compared.
pub(super) fn without_any(mut outcome: Outcome) -> Outcome {
    if let Outcome::Response { headers, .. } = &mut outcome {
        headers.retain(|(name, _)| !is_volatile(name) && name != LAST_MODIFIED);
    }
    outcome
}
