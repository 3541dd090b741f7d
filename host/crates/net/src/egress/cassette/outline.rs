//! Reduces the body of a request to AWS to what stays the same from one run to the next.
//!
//! AWS's SDKs add random idempotency tokens, and Go sends the entries of a map, such as tags, in a
//! random order.

/// The parameters that hold idempotency tokens.
const IDEMPOTENCY_PARAMETERS: [&str; 6] = [
    "clienttoken",
    "clientrequesttoken",
    "idempotencytoken",
    "callerreference",
    "creationtoken",
    "creatorrequestid",
];

/// The parameters of a form, or the members of a JSON or XML document, sorted and without their
/// positions in lists.
pub(super) fn of(body: &str) -> Vec<String> {
    let parts = body
        .split(['&', ',', '{', '}', '[', ']', '<'])
        .filter(|part| !part.is_empty());
    let mut outline: Vec<_> = parts.filter_map(without_position).collect();
    outline.sort();
    outline
}

/// Removes list indices from a parameter's name, so that `Tag.1.Key=a` becomes `Tag.Key=a`. Returns
/// `None` for an idempotency token.
fn without_position(part: &str) -> Option<String> {
    let Some((name, value)) = part.split_once(['=', ':', '>']) else {
        return Some(part.to_owned());
    };
    if IDEMPOTENCY_PARAMETERS
        .iter()
        .any(|token| token.eq_ignore_ascii_case(name.trim_matches('"')))
    {
        return None;
    }
    let steps: Vec<_> = name
        .split('.')
        .filter(|step| step.parse::<u32>().is_err())
        .collect();
    Some(format!("{}={value}", steps.join(".")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_and_the_order_of_tags_are_ignored_but_values_are_not() {
        for [recorded, same, other] in [
            [
                "ClientToken=1&Tag.1.Key=a&Tag.2.Key=b",
                "ClientToken=2&Tag.1.Key=b&Tag.2.Key=a",
                "ClientToken=1&Tag.1.Key=a&Tag.2.Key=c",
            ],
            [
                r#"{"clientToken":"1","tags":{"a":"1","b":"2"}}"#,
                r#"{"clientToken":"2","tags":{"b":"2","a":"1"}}"#,
                r#"{"tags":{"a":"2","b":"1"}}"#,
            ],
            [
                "<CallerReference>1</CallerReference><Name>a</Name>",
                "<CallerReference>2</CallerReference><Name>a</Name>",
                "<Name>b</Name>",
            ],
        ] {
            assert_eq!(of(recorded), of(same));
            assert_ne!(of(recorded), of(other));
        }
    }
}
