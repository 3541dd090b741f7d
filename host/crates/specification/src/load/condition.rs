//! The condition of `@if(…)`: names of tags with `!`, `&&`, `||` and parentheses.

#[derive(Debug, PartialEq)]
pub(super) enum Condition {
    Name(String),
    Not(Box<Condition>),
    All(Vec<Condition>),
    Any(Vec<Condition>),
}

impl Condition {
    /// Evaluates the condition. `is_set` is called for every name in it.
    pub(super) fn holds(&self, is_set: &mut dyn FnMut(&str) -> bool) -> bool {
        match self {
            Condition::Name(name) => is_set(name),
            Condition::Not(inner) => !inner.holds(is_set),
            // Do not short-circuit: `is_set` also records which names are used.
            Condition::All(parts) => parts.iter().filter(|part| !part.holds(is_set)).count() == 0,
            Condition::Any(parts) => parts.iter().filter(|part| part.holds(is_set)).count() > 0,
        }
    }
}

/// The maximum nesting depth of a condition.
const MAXIMUM_DEPTH: usize = 32;

pub(super) fn parse_condition(text: &str) -> Option<Condition> {
    let (condition, rest) = parse_any(text, 0)?;
    rest.trim().is_empty().then_some(condition)
}

/// Parses operands that are joined by `||`, and returns the rest of the text.
fn parse_any(text: &str, depth: usize) -> Option<(Condition, &str)> {
    let (first, mut rest) = parse_all(text, depth)?;
    let mut parts = vec![first];
    while let Some(after) = rest.trim_start().strip_prefix("||") {
        let (part, left) = parse_all(after, depth)?;
        parts.push(part);
        rest = left;
    }
    Some((Condition::Any(parts), rest))
}

/// Parses operands that are joined by `&&`, and returns the rest of the text.
fn parse_all(text: &str, depth: usize) -> Option<(Condition, &str)> {
    let (first, mut rest) = parse_operand(text, depth)?;
    let mut parts = vec![first];
    while let Some(after) = rest.trim_start().strip_prefix("&&") {
        let (part, left) = parse_operand(after, depth)?;
        parts.push(part);
        rest = left;
    }
    Some((Condition::All(parts), rest))
}

/// Parses a name, a negation or a condition in parentheses, and returns the rest of the text.
fn parse_operand(text: &str, depth: usize) -> Option<(Condition, &str)> {
    if depth > MAXIMUM_DEPTH {
        return None;
    }
    let text = text.trim_start();
    if let Some(rest) = text.strip_prefix('!') {
        let (inner, rest) = parse_operand(rest, depth + 1)?;
        return Some((Condition::Not(Box::new(inner)), rest));
    }
    if let Some(rest) = text.strip_prefix('(') {
        let (inner, rest) = parse_any(rest, depth + 1)?;
        return Some((inner, rest.trim_start().strip_prefix(')')?));
    }
    let end = text
        .find(|c: char| !c.is_alphanumeric() && c != '_')
        .unwrap_or(text.len());
    let (name, rest) = text.split_at_checked(end)?;
    (!name.is_empty()).then(|| (Condition::Name(name.to_owned()), rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_combine_names() {
        let cases = [
            ("prod", true),
            ("!prod", false),
            ("prod && test", false),
            ("prod || test", true),
            ("!(prod && test)", true),
            (" test||prod ", true),
        ];
        for (text, expected) in cases {
            assert_eq!(
                parse_condition(text)
                    .unwrap()
                    .holds(&mut |name| name == "prod"),
                expected,
                "{text}"
            );
        }
        for text in ["", "a &", "(a", "a b", "a)"] {
            assert_eq!(parse_condition(text), None, "{text}");
        }
        assert_eq!(parse_condition(&"!".repeat(1000)), None);
    }
}
