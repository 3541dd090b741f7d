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
/// The changed part of a string is highlighted if either version is at least this long.
const LEAST_HIGHLIGHTED_BYTES: usize = 20;
/// Nothing is highlighted if the versions have fewer bytes in common, including their quotes.
const LEAST_COMMON_BYTES: usize = 8;
/// A highlight grows by at most this many bytes to cover a whole word.
const LONGEST_WORD: usize = 12;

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
        old_to_new(&quote(old), &quote(new))
    }
}

/// The node `old -> new` for two quoted strings, in which their differences are marked.
fn old_to_new(old: &str, new: &str) -> DiffNode {
    let text = format!("{old} -> {new}");
    let new_start = text.len() - new.len();
    let differences = match differing_bytes(old, new) {
        Some([old, new]) => vec![old, new_start + new.start..new_start + new.end],
        None => Vec::new(),
    };
    DiffNode {
        differences,
        ..DiffNode::new(Sign::Change, text)
    }
}

/// The bytes of `old` and of `new` that lie between their common start and their common end. `None`
/// if the difference is plain to see, because the strings are short or have little in common.
fn differing_bytes(old: &str, new: &str) -> Option<[Range<usize>; 2]> {
    if old.len().max(new.len()) < LEAST_HIGHLIGHTED_BYTES {
        return None;
    }
    let start = common_bytes(old.chars(), new.chars());
    let tail = common_bytes(old[start..].chars().rev(), new[start..].chars().rev());
    if start + tail < LEAST_COMMON_BYTES {
        return None;
    }

    // A whole word or number is easier to read than the characters in it that differ.
    let end = old.len() - tail;
    let start = start - rest_of_word(old[..start].chars().rev());
    let tail = tail - rest_of_word(old[end..].chars());
    Some([start..old.len() - tail, start..new.len() - tail])
}

/// The number of bytes in which two sequences agree before they first differ.
fn common_bytes(old: impl Iterator<Item = char>, new: impl Iterator<Item = char>) -> usize {
    old.zip(new)
        .take_while(|(old, new)| old == new)
        .map(|(c, _)| c.len_utf8())
        .sum()
}

/// The number of bytes up to the end of a word, or zero if it is as long as a hash.
fn rest_of_word(characters: impl Iterator<Item = char>) -> usize {
    let length = characters.take_while(char::is_ascii_alphanumeric).count();
    if length <= LONGEST_WORD { length } else { 0 }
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
        ..old_to_new(&part(old), &part(new))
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
            let mut removed: Vec<_> = old
                .iter()
                .map(|line| endings.line(Sign::Remove, line))
                .collect();
            let mut added: Vec<_> = new
                .iter()
                .map(|line| endings.line(Sign::Add, line))
                .collect();
            mark_edited_lines(&mut removed, &mut added);
            nodes.extend(removed.into_iter().chain(added));
        }
    }
    nodes
}

/// Marks the differences within lines. Only if as many lines are added as removed is it clear which
/// lines belong together.
fn mark_edited_lines(removed: &mut [DiffNode], added: &mut [DiffNode]) {
    if removed.len() != added.len() {
        return;
    }
    for (old, new) in removed.iter_mut().zip(added) {
        if let Some([in_old, in_new]) = differing_bytes(&old.text, &new.text) {
            old.differences.push(in_old);
            new.differences.push(in_new);
        }
    }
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
