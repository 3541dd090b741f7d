//! Takes the text of a rule apart, and compares rules with each other.

use percent_encoding::percent_decode_str;

/// A rule for a path, as opposed to an action of AWS.
pub(super) struct RuleText<'a> {
    /// The method, a space, and the host if there is one.
    pub(super) method: &'a str,
    pub(super) segments: Vec<&'a str>,
    /// With its question mark.
    pub(super) query: &'a str,
}

impl<'a> RuleText<'a> {
    pub(super) fn parse(rule: &'a str) -> Option<Self> {
        let (target, query) = rule.split_at(rule.find('?').unwrap_or(rule.len()));
        let (method, path) = target.split_once('/')?;
        Some(Self {
            method,
            segments: path.split('/').collect(),
            query,
        })
    }

    pub(super) fn with_path(&self, path: &str) -> String {
        format!("{}/{path}{}", self.method, self.query)
    }

    fn method_and_parameters(&self) -> impl Iterator<Item = &str> {
        let parts = [self.method].into_iter().chain(self.query.split('&'));
        parts.filter_map(|part| part.split([' ', '=']).next())
    }

    fn covers_path_of(&self, other: &Self) -> bool {
        let mut segments = other.segments.iter();
        for &pattern in &self.segments {
            match (pattern, segments.next().copied()) {
                ("**", _) => return true,
                ("*", Some(segment))
                    if !matches!(segment, "" | "**" | "{*}") && !segment.contains("%2F") => {}
                ("{*}", Some(segment)) if !matches!(segment, "" | "**") => {}
                (_, Some(segment)) if decoded(segment) == decoded(pattern) => {}
                _ => return false,
            }
        }
        segments.next().is_none()
    }
}

pub(super) fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Whether one rule allows what another does, as far as the record can tell: it has no query
/// values. This is only for advice and forecasts, and never admits a request.
pub(super) fn covers(wide: &str, narrow: &str) -> bool {
    match (RuleText::parse(wide), RuleText::parse(narrow)) {
        (Some(wide), Some(narrow)) => {
            wide.method_and_parameters()
                .eq(narrow.method_and_parameters())
                && wide.covers_path_of(&narrow)
        }
        _ => wide.eq_ignore_ascii_case(narrow),
    }
}

/// The leading segments that two paths have in common.
pub(super) fn common_start(one: &str, other: &str) -> String {
    let pairs = one.split('/').zip(other.split('/'));
    let common: Vec<_> = pairs
        .take_while(|(one, other)| one == other)
        .map(|(segment, _)| segment)
        .collect();
    common.join("/")
}
