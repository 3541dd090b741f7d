//! Addresses in which `*` stands for any one label or index.

use pravo_model::{Address, Path, PathStep, Segment};

/// What `*` is replaced with, so that a pattern can be parsed as an address. No resource is below a
/// field that starts with `$`.
const ANY: &str = "$any";

/// Patterns are ordered by precedence: the more segments a pattern spells out, the later it comes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AddressPattern {
    exact: usize,
    text: String,
    /// `None` is a wildcard.
    segments: Vec<Option<Segment>>,
}

impl AddressPattern {
    pub(super) fn parse(text: &str) -> Result<Self, &'static str> {
        let address = name_wildcards(text)
            .parse::<Address>()
            .map_err(|error| error.reason)?;
        let any = Segment::Field(ANY.to_owned());
        let segments: Vec<_> = address
            .segments()
            .into_iter()
            .map(|segment| (segment != any).then_some(segment))
            .collect();
        Ok(Self {
            exact: segments.iter().flatten().count(),
            text: text.to_owned(),
            segments,
        })
    }

    pub(super) fn as_str(&self) -> &str {
        &self.text
    }

    /// The position of its override in a test.
    pub(super) fn place(&self) -> Path {
        Path(
            ["mock", "addresses", &self.text]
                .map(|name| PathStep::Key(name.into()))
                .into(),
        )
    }

    pub(super) fn matches(&self, address: &Address) -> bool {
        let segments = address.segments();
        segments.len() == self.segments.len()
            && self
                .segments
                .iter()
                .zip(&segments)
                .all(|(own, other)| own.as_ref().is_none_or(|own| own == other))
    }
}

/// Replaces each wildcard segment outside quotes with the field [`ANY`].
fn name_wildcards(text: &str) -> String {
    let mut named = String::new();
    let mut rest = text;
    let mut is_quoted = false;
    while let Some(first) = rest.chars().next() {
        let ends_segment =
            |after: &&str| !is_quoted && (after.is_empty() || after.starts_with(['.', '[']));
        if let Some(after) = rest
            .strip_prefix("[*]")
            .or_else(|| rest.strip_prefix(if named.is_empty() { "*" } else { ".*" }))
            .filter(ends_segment)
        {
            named.extend([if named.is_empty() { "" } else { "." }, ANY]);
            rest = after;
            continue;
        }
        if first == '"' {
            is_quoted = !is_quoted;
        }

        // A backslash is copied together with the character that it escapes.
        let mut characters = rest.chars();
        named.extend(characters.by_ref().take(if first == '\\' { 2 } else { 1 }));
        rest = characters.as_str();
    }
    named
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_is_one_segment() {
        let matches = |pattern: &str, address: &str| {
            AddressPattern::parse(pattern)
                .unwrap()
                .matches(&address.parse().unwrap())
        };
        assert!(
            matches("a.*.b", r#"a."x-y".b"#)
                && matches("a[*]", "a[3]")
                && matches("*._b", "a._b")
                && matches(r#"a."x.*""#, r#"a."x.*""#)
        );
        assert!(
            !matches("a.*", "a")
                && !matches("a.*", "a.b.c")
                && !matches("a", "a.b")
                && !matches(r#"a."*""#, "a.b")
        );
        assert!(
            AddressPattern::parse("a.b*").is_err()
                && AddressPattern::parse("a.*b").is_err()
                && AddressPattern::parse("").is_err()
        );
    }
}
