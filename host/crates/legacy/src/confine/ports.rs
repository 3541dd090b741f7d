//! The TCP ports that settings name.

use pravo_model::Value;

/// The ports of the URLs and `host:port` pairs in a string.
pub(super) fn in_text(text: &str) -> impl Iterator<Item = u16> {
    let words = text.split(|c: char| c.is_whitespace() || "/,;?\"'()".contains(c));
    words.filter_map(|word| match word {
        "http:" => Some(80),
        "https:" => Some(443),
        "ssh:" => Some(22),
        "socks5:" | "socks5h:" => Some(1080),
        _ => word.rsplit_once(':')?.1.parse().ok(),
    })
}

/// The ports in the value `text` of a variable or an attribute. If `name` ends in `port`, the value
/// may also be a plain number.
pub(super) fn in_setting(name: &str, text: &str) -> Vec<u16> {
    let mut ports: Vec<u16> = in_text(text).collect();
    if let Ok(port) = text.parse()
        && name.to_lowercase().ends_with("port")
    {
        ports.push(port);
    }
    ports
}

/// The ports anywhere in a value of a configuration. `name` is the attribute that holds the value.
pub(super) fn in_value(name: &str, value: &Value) -> Vec<u16> {
    match value {
        Value::String(text) => in_setting(name, text),
        Value::Number(number) => in_setting(name, &number.to_string()),
        Value::List(elements) => elements
            .iter()
            .flat_map(|element| in_value(name, element))
            .collect(),
        Value::Map(entries) => entries
            .iter()
            .flat_map(|(name, value)| in_value(name, value))
            .collect(),
        Value::Null | Value::Unknown | Value::Bool(_) => Vec::new(),
    }
}
