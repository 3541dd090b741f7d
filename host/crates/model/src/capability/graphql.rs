//! Tells GraphQL's queries from its mutations. Both have the same method and URL, so a rule for
//! reads would match either.
//!
//! Only the outermost level of a document is scanned. A full parser would give no answer for the
//! extensions that servers accept.

use percent_encoding::percent_decode;

use super::{HttpRequest, lenient_json};

const DOCUMENT: &str = "query";

/// A server might select a stored operation by any parameter but these.
const PARAMETERS: [&str; 4] = [DOCUMENT, "variables", "operationName", "extensions"];

/// The keywords of the operations that are not queries.
const OTHER_OPERATIONS: [&str; 2] = ["mutation", "subscription"];

impl HttpRequest<'_> {
    /// Whether this is a GraphQL request that certainly has nothing but queries.
    pub(super) fn is_graphql_query(&self) -> bool {
        let calls = self.calls();
        !calls.is_empty()
            && calls.iter().all(GraphqlCall::is_query)
            && !self.call_in_url().mutates()
    }

    /// Whether this request may run a GraphQL mutation. At a path that is named after GraphQL, so
    /// may a request whose document cannot be seen.
    ///
    /// At any other path, a request counts only if its method is not `GET`, `HEAD` or `OPTIONS` and
    /// it visibly has a mutation or a subscription.
    pub(super) fn may_mutate(&self) -> bool {
        let path = decode(self.path.as_bytes()).to_ascii_lowercase();
        let name = path.split_terminator('/').next_back().unwrap_or_default();
        let has_mutation =
            || self.call_in_url().mutates() || self.calls().iter().any(GraphqlCall::mutates);
        match (name.split('.').next(), self.has_safe_method()) {
            (Some("graphql"), false) => !self.is_graphql_query(),
            (Some("graphql"), true) | (_, false) => has_mutation(),
            (_, true) => false,
        }
    }

    fn call_in_url(&self) -> GraphqlCall {
        GraphqlCall::of_form(self.query.as_bytes())
    }

    /// The calls that a server could find in the body. Many read JSON whatever the content type
    /// says, and ignore what follows it.
    fn calls(&self) -> Vec<GraphqlCall> {
        let body = self.body.unwrap_or_default();
        let objects = lenient_json::object(body)
            .map(|members| vec![members])
            .or_else(|| lenient_json::array(body));
        let mut calls: Vec<_> = objects.into_iter().flatten().map(GraphqlCall).collect();
        for kind in self.header("content-type") {
            match kind.split(';').next().map(str::trim) {
                Some("application/x-www-form-urlencoded") => calls.push(GraphqlCall::of_form(body)),
                Some("application/graphql") => {
                    let document = Some(String::from_utf8_lossy(body).into());
                    calls.push(GraphqlCall(vec![(DOCUMENT.to_owned(), document)]));
                }
                _ => {}
            }
        }
        calls
    }
}

/// The parameters of one call. Repeated ones are kept, because servers differ in which they use.
struct GraphqlCall(lenient_json::Members);

impl GraphqlCall {
    fn of_form(form: &[u8]) -> Self {
        let form = String::from_utf8_lossy(form).replace('+', " ");
        let pairs = form
            .split(['&', ';'])
            .filter_map(|pair| pair.split_once('='));
        let decoded =
            pairs.map(|(name, value)| (decode(name.as_bytes()), Some(decode(value.as_bytes()))));
        Self(decoded.collect())
    }

    fn documents(&self) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(|(name, _)| name.eq_ignore_ascii_case(DOCUMENT))
            .filter_map(|(_, value)| value.as_deref())
    }

    /// Whether a document of this call may have a mutation or a subscription. If its definitions
    /// cannot be told apart, the keyword counts anywhere in it.
    fn mutates(&self) -> bool {
        self.documents().any(|document| {
            let words = || document.split(|c| !is_in_name(c)).collect();
            let keywords = keywords(document).unwrap_or_else(words);
            document.contains('{') && keywords.iter().any(|word| OTHER_OPERATIONS.contains(word))
        })
    }

    /// Whether this call has exactly one readable document, only standard parameters, and no
    /// mutation or subscription.
    fn is_query(&self) -> bool {
        // A server might drop the invalid bytes that U+FFFD stands for, and read other words.
        let is_clear = |document: &str| document.contains('{') && !document.contains('\u{fffd}');
        let documents: Vec<_> = self.documents().collect();
        matches!(documents[..], [document] if is_clear(document))
            && self
                .0
                .iter()
                .all(|(name, _)| PARAMETERS.contains(&name.as_str()))
            && !self.mutates()
    }
}

/// The word that each definition in a document starts with, or `None` if servers could disagree on
/// those words.
///
/// A definition starts at the beginning, and after each `}` that closes the outermost level. One
/// that starts with `{` is a query without a keyword, and adds no word. Unbalanced brackets give
/// `None`.
fn keywords(document: &str) -> Option<Vec<&str>> {
    let mut found = Vec::new();
    let mut rest = document;
    let mut depth = 0_usize;
    let mut starts_definition = true;
    while let Some(first) = rest.chars().next() {
        let token;
        (token, rest) = rest.split_at_checked(token_length(first, rest)?)?;
        match first {
            '{' | '(' => {
                depth += 1;
                starts_definition = false;
            }
            '}' | ')' => {
                depth = depth.checked_sub(1)?;
                starts_definition = depth == 0 && first == '}';
            }
            _ if starts_definition && is_in_name(first) => {
                found.push(token);
                starts_definition = false;
            }
            _ => {}
        }
    }
    (depth == 0).then_some(found)
}

/// The length in bytes of the token at the start of `text`, whose first character is `first`.
/// `None` if servers could disagree: they differ in whether they have block strings, and in which
/// line breaks end a comment.
fn token_length(first: char, text: &str) -> Option<usize> {
    match first {
        '"' if text.starts_with(r#"""""#) => None,
        '"' => {
            let mut bytes = text.bytes().enumerate().skip(1);
            loop {
                match bytes.next()? {
                    (at, b'"') => return Some(at + 1),
                    (_, b'\\') => _ = bytes.next(),
                    _ => {}
                }
            }
        }
        '#' => text
            .lines()
            .next()
            .filter(|comment| !comment.contains(['\r', '\u{2028}', '\u{2029}']))
            .map(str::len),
        _ if is_in_name(first) => Some(text.find(|c| !is_in_name(c)).unwrap_or(text.len())),
        _ => Some(first.len_utf8()),
    }
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

fn decode(encoded: &[u8]) -> String {
    percent_decode(encoded).decode_utf8_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const JSON: &str = "application/json";

    fn is_read(line: &str, kind: &str, body: &str) -> bool {
        let grants = json!({"reads": ["POST /**", "POST /**?query=*"]});
        let (method, target) = line.split_once(' ').unwrap();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let request = HttpRequest {
            method,
            host: &"a.example:443".parse().unwrap(),
            path,
            query,
            headers: &[("Content-Type".to_owned(), kind.into())],
            body: Some(body.as_bytes()),
        };
        request
            .check_read(&serde_json::from_value(grants).unwrap())
            .is_ok()
    }

    #[test]
    fn a_rule_admits_queries_but_no_mutation_at_any_path_and_in_any_form() {
        for (document, expected) in [
            ("{a}", true),
            (
                "# no mutation {\r\nquery Q($a: In = {b: 1}) {a {b} subscription {mutation}}",
                true,
            ),
            (r#"{a(text: "\")} mutation {")}"#, true),
            (r#"{a(text: """b""")}"#, true),
            ("mutation{a}", false),
            ("\u{feff}, # {\n mutation M($a: ID) {a}", false),
            (r#"query A {a(b: "{\\")} mutation B {b}"#, false),
            ("fragment F on T {a} mutation {...F}", false),
            ("{a} #\rmutation {b}", false),
            (r#"{a(b: """ " """)} mutation {b}"#, false),
        ] {
            let encoded =
                percent_encoding::utf8_percent_encode(document, percent_encoding::NON_ALPHANUMERIC);
            let (form, call) = (format!("query={encoded}"), json!({"query": document}));
            for line in ["POST /graphql", "POST /api"] {
                let verdicts = [
                    is_read(line, JSON, &call.to_string()),
                    is_read(line, "text/plain", &format!("{call} and more")),
                    is_read(line, JSON, &json!([{"query": "{a}"}, call]).to_string()),
                    is_read(line, "application/graphql", document),
                    is_read(line, "application/x-www-form-urlencoded", &form),
                    is_read(&format!("{line}?{form}"), JSON, r#"{"query": "{a}"}"#),
                    is_read(&format!("GET /graphql?{form}"), JSON, ""),
                ];
                assert_eq!(verdicts, [expected; 7], "{line} {document}");
            }
        }
    }

    #[test]
    fn only_an_endpoint_of_graphql_must_show_a_query() {
        for body in [
            r#"{"extensions": {"persistedQuery": {}}}"#,
            r#"{"query": "{a}", "documentId": "1"}"#,
            r#"{"query": "mutation testing"}"#,
            r#"{"query": "avg:api.mutation{*}", "type": "metric"}"#,
            "",
        ] {
            assert!(is_read("POST /search", JSON, body), "{body}");
            assert!(!is_read("POST /v1/graphql.json", JSON, body), "{body}");
        }
        assert!(!is_read(
            "POST /api",
            JSON,
            r#"{"Query": "mutation {a}", "Query": "{a}"}"#
        ));
    }

    #[test]
    fn json_that_only_a_lenient_server_reads_hides_no_mutation() {
        let deep = "[".repeat(200) + &"]".repeat(200);
        for body in [
            r#"{"query": "mutation {a}", "variables": "\ud800"}"#,
            r#"{"\ud800": 1, "query": "mutation {a} #\ud800"}"#,
            r#"{"query": "mutation {a}", "variables": {"$serde_json::private::Number": 1}}"#,
            &format!(r#"{{"variables": {deep}, "query": "mutation {{a}}"}}"#),
            r#"[null, {"query": "mutation {a}"}]"#,
        ] {
            assert!(!is_read("POST /api", JSON, body), "{body}");
            assert!(is_read("POST /api", JSON, &body.replace("mutation", "")));
        }
        assert!(!is_read(
            "POST /graphql",
            JSON,
            r#"{"query": "muta\ud800tion {a}"}"#
        ));
    }
}
