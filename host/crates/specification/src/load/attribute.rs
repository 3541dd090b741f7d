//! The arguments of an attribute: `name, key=value, "quoted, too"`.

use pravo_cue::syntax::literal::plain_string;

/// Keys and values, without their quotation marks. An argument without `=` is a key with an empty
/// value.
pub(super) fn arguments(body: &str) -> impl Iterator<Item = (String, String)> {
    let unquoted = |text: &str| plain_string(text.trim()).unwrap_or_else(|| text.trim().to_owned());
    body.split(outside_quotes(',')).map(move |argument| {
        let (key, value) = argument
            .split_once(outside_quotes('='))
            .unwrap_or((argument, ""));
        (unquoted(key), unquoted(value))
    })
}

/// A pattern that matches a separator unless it is quoted.
fn outside_quotes(separator: char) -> impl FnMut(char) -> bool {
    let mut quoted = false;
    let mut escaped = false;
    move |c| {
        if c == '"' && !escaped {
            quoted = !quoted;
        }
        escaped = c == '\\' && !escaped;
        c == separator && !quoted
    }
}
