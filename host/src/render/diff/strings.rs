//! Shows and compares strings as text: by line if they have several, and otherwise as quoted
//! values.

use std::ops::Range;

use similar::{Algorithm, DiffOp, capture_diff_slices};

use super::DiffStyle;
use super::tree::DiffNode;
use crate::render::line::Sign;
use crate::render::text::{counted, plain_line, quote};

/// How many lines are shown before and after a change.
const NEAR_LINES: usize = 2;
/// How many bytes of a long string are shown before and after the part that changes.
const NEAR_BYTES: usize = 30;
/// If both versions of a string are longer than this, their common start and end are left out.
const LONG_BYTES: usize = 200;
/// How much is shown of a string that is added or removed.
const MOST_BYTES: usize = 2_000;

/// Shows a string that is added, removed or kept: as a heredoc if it has several lines, and
/// otherwise in quotes, shortened if it is very long.
pub(super) fn whole(text: &str, sign: Sign, style: DiffStyle) -> DiffNode {
    if is_multiline(text) && !(style == DiffStyle::Plain && text.contains('\r')) {
        return DiffNode::with_block(
            sign,
            "<<-EOT",
            text.lines()
                .map(|line| DiffNode::new(Sign::Keep, plain_line(line)))
                .collect(),
            "EOT",
        );
    }
    if !style.shortens() || text.len() <= MOST_BYTES {
        return DiffNode::new(sign, quote(text));
    }
    let (start, rest) = text.split_at(text.floor_char_boundary(LONG_BYTES));
    let remark = format!(
        "({} hidden; --full shows them)",
        counted(rest.chars().count(), "more character")
    );
    DiffNode {
        remark: Some(remark),
        ..DiffNode::new(sign, format!("{}…", quote(start)))
    }
}

/// Shows how a string changes: by line, by the part that differs if it is long, or else in full.
pub(super) fn change(old: &str, new: &str, style: DiffStyle) -> DiffNode {
    if is_multiline(old) || is_multiline(new) {
        DiffNode::with_block(Sign::Change, "<<-EOT", changed_lines(old, new), "EOT")
    } else if style.shortens() && old.len().min(new.len()) > LONG_BYTES {
        changed_part(old, new)
    } else {
        DiffNode::new(Sign::Change, format!("{} -> {}", quote(old), quote(new)))
    }
}

pub(super) fn is_multiline(text: &str) -> bool {
    text.lines().nth(1).is_some()
}

/// Shows the change of a long line, without most of the start and end that both versions share.
fn changed_part(old: &str, new: &str) -> DiffNode {
    let prefix = old
        .bytes()
        .zip(new.bytes())
        .take_while(|(old, new)| old == new)
        .count();
    let suffix = old
        .bytes()
        .skip(prefix)
        .rev()
        .zip(new.bytes().skip(prefix).rev())
        .take_while(|(old, new)| old == new)
        .count();

    // `start` and `tail` are the numbers of bytes that are hidden at each end.
    let start = old.floor_char_boundary(prefix.saturating_sub(NEAR_BYTES));
    let tail = old.len() - old.ceil_char_boundary(old.len() - suffix.saturating_sub(NEAR_BYTES));
    let ellipsis = |hidden: usize| if hidden > 0 { "…" } else { "" };
    let part = |text: &str| {
        format!(
            "{}{}{}",
            ellipsis(start),
            quote(&text[start..text.len() - tail]),
            ellipsis(tail)
        )
    };
    let hidden = old[..start].chars().count() + old[old.len() - tail..].chars().count();
    let remark =
        (hidden > 0).then(|| format!("({} hidden)", counted(hidden, "unchanged character")));
    DiffNode {
        remark,
        ..DiffNode::new(Sign::Change, format!("{} -> {}", part(old), part(new)))
    }
}

/// Compares two texts by line. Unchanged lines are only counted, except next to a change.
fn changed_lines(old: &str, new: &str) -> Vec<DiffNode> {
    let endings = LineEndingRemarks {
        shows_returns: old.contains("\r\n") != new.contains("\r\n")
            || [old, new].into_iter().any(has_mixed_endings),
        shows_last: old.ends_with('\n') != new.ends_with('\n'),
    };
    let [old, new] = [old, new].map(|text| text.split_inclusive('\n').collect::<Vec<_>>());
    let operations = capture_diff_slices(Algorithm::Myers, &old, &new);
    let mut nodes = Vec::new();
    for (index, operation) in operations.iter().enumerate() {
        let old = &old[operation.old_range()];
        let new = &new[operation.new_range()];
        if let DiffOp::Equal { len, .. } = *operation {
            // A single line is kept, because a count would be no shorter.
            let far = far_from_change(len, NEAR_LINES, index > 0, index + 1 < operations.len());
            let far = if far.len() > 1 { far } else { 0..0 };
            nodes.extend(
                new[..far.start]
                    .iter()
                    .map(|line| endings.line(Sign::Keep, line)),
            );
            nodes.extend(DiffNode::unchanged(far.len(), "line"));
            nodes.extend(
                new[far.end..]
                    .iter()
                    .map(|line| endings.line(Sign::Keep, line)),
            );
        } else {
            nodes.extend(old.iter().map(|line| endings.line(Sign::Remove, line)));
            nodes.extend(new.iter().map(|line| endings.line(Sign::Add, line)));
        }
    }
    nodes
}

fn has_mixed_endings(text: &str) -> bool {
    text.contains("\r\n") && text.matches("\r\n").count() != text.matches('\n').count()
}

/// Which line endings are pointed out, because they may be all that differs between two lines.
struct LineEndingRemarks {
    shows_returns: bool,
    shows_last: bool,
}

impl LineEndingRemarks {
    /// The node for a line, with remarks on its invisible ending if the line is added or removed.
    fn line(&self, sign: Sign, line: &str) -> DiffNode {
        let text = line.lines().next().unwrap_or_default();
        let remarks = [
            (text.ends_with(char::is_whitespace), "trailing whitespace"),
            (
                self.shows_returns && line.ends_with("\r\n"),
                "ends with CRLF",
            ),
            (
                self.shows_last && !line.ends_with('\n'),
                "no newline at the end",
            ),
        ];
        let remarks: Vec<&str> = remarks
            .into_iter()
            .filter(|(applies, _)| *applies && sign != Sign::Keep)
            .map(|(_, remark)| remark)
            .collect();
        DiffNode {
            remark: (!remarks.is_empty()).then(|| format!("({})", remarks.join(", "))),
            ..DiffNode::new(sign, plain_line(text))
        }
    }
}

/// The part of an unchanged run that is not within `near` of a change.
pub(super) fn far_from_change(
    count: usize,
    near: usize,
    follows_change: bool,
    precedes_change: bool,
) -> Range<usize> {
    let start = if follows_change { near.min(count) } else { 0 };
    let end = if precedes_change {
        count.saturating_sub(near).max(start)
    } else {
        count
    };
    start..end
}
