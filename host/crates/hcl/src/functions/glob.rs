//! `fileset`, which lists only the directories that its pattern leads into.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_cue_library::packages::{Pattern, clean_path};

use super::arguments::Arguments;
use super::signature::{Function, FunctionReach, STRING, StaticType, function};
use super::{files, patterns};
use crate::failure::{Failure, Result};
use crate::host::{FileKind, GIT};
use crate::limits::UNIT_BYTES;
use crate::types::Type;
use crate::value::Value;

/// Links can make a tree endless.
const DEEPEST: usize = 64;

pub(super) const FUNCTIONS: &[Function] = &[function(
    "fileset",
    &[STRING, STRING],
    StaticType::Set(&StaticType::String),
    file_set,
)
.reaching(FunctionReach::Files)];

/// What stands between two slashes.
enum Segment {
    Name(String),
    Pattern(Arc<Pattern>),
    /// `**`
    Descendants,
}

impl Segment {
    fn parse(args: &Arguments<'_>, text: &str) -> Result<Self> {
        match text {
            "**" => Ok(Self::Descendants),
            _ if !text.contains(['*', '?', '[', '{', '\\']) => Ok(Self::Name(text.to_owned())),
            _ => patterns::compile(
                args,
                &translate(text).ok_or_else(|| {
                    Failure::unsupported("a bracket, brace or escape is not complete")
                })?,
                1,
            )
            .map(Self::Pattern)
            // Terraform notices a mistake only if a name leads it there.
            .map_err(|failure| Failure::unsupported(failure.message)),
        }
    }
}

/// Translates one segment of a glob into a regular expression. Returns `None` if a bracket, a brace
/// or an escape is incomplete.
fn translate(segment: &str) -> Option<String> {
    let literal = |c: char| format!("\\x{{{:x}}}", u32::from(c));
    let mut out = String::from("(?s)^");
    let mut braces = 0_usize;
    let mut in_class = false;
    let mut characters = segment.chars().peekable();
    while let Some(c) = characters.next() {
        out += &match (c, in_class) {
            ('\\', _) => literal(characters.next()?),
            ('[', false) if characters.next_if_eq(&'^').is_some() => "[^".to_owned(),
            ('[', false) | (']' | '-', true) => c.to_string(),
            ('*', false) => ".*".to_owned(),
            ('?', false) => ".".to_owned(),
            ('{', false) => "(?:".to_owned(),
            (',', false) if braces > 0 => "|".to_owned(),
            ('}', false) if braces > 0 => ")".to_owned(),
            _ => literal(c),
        };
        match (c, in_class) {
            ('[', false) | (']', true) => in_class = !in_class,
            ('{', false) => braces += 1,
            ('}', false) => braces = braces.saturating_sub(1),
            _ => {}
        }
    }
    (braces == 0 && !in_class).then(|| out + "$")
}

/// `fileset(base, pattern)`: the paths of the regular files that match, relative to `base`.
///
/// `seen` keeps several `**` from visiting a directory twice at the same segment. Inside `.git`, a
/// name is looked up in the listing, because a host may answer nothing else there.
fn file_set(args: &Arguments<'_>) -> Result<Value> {
    let base = clean_path(args.text(0)?);
    let pattern = clean_path(args.text(1)?.trim_start_matches('/'));
    let segments: Vec<Segment> = pattern
        .split('/')
        .map(|segment| Segment::parse(args, segment))
        .collect::<Result<_>>()?;

    let whole = |path: &str| clean_path(&format!("{base}/{path}"));
    let mut found = BTreeSet::new();
    let mut seen = BTreeSet::new();
    // A path below the base, what is there, and how many segments it has matched.
    let mut pending = vec![(".".to_owned(), files::kind(args, &base)?, 0)];
    while let Some((path, kind, matched)) = pending.pop() {
        if path.matches('/').count() > DEEPEST {
            return args.budget().exceed(format!(
                "directories are nested deeper than {DEEPEST} levels"
            ));
        }

        let below = |name: &str| clean_path(&format!("{path}/{name}"));
        let children = || {
            let children = files::host_result(args, args.files().list(args.moment, &whole(&path)))?;
            args.budget()
                .spend(children.len() * (UNIT_BYTES + path.len() / UNIT_BYTES))
                .map(|()| children)
        };
        match (segments.get(matched), kind) {
            (None, Some(FileKind::File)) => _ = found.insert(path),
            (Some(segment), Some(FileKind::Directory)) if seen.insert((path.clone(), matched)) => {
                match segment {
                    Segment::Name(name) if belongs_to_git(&path) => {
                        let child = children()?.into_iter().find(|(child, _)| child == name);
                        pending.push((below(name), child.map(|(_, kind)| kind), matched + 1));
                    }
                    Segment::Name(name) => pending.push((
                        below(name),
                        files::kind(args, &whole(&below(name)))?,
                        matched + 1,
                    )),
                    Segment::Pattern(pattern) => {
                        let matching = children()?
                            .into_iter()
                            .filter(|(name, _)| pattern.regex.is_match(name));
                        pending.extend(
                            matching.map(|(name, kind)| (below(&name), Some(kind), matched + 1)),
                        );
                    }
                    Segment::Descendants => {
                        pending.push((path.clone(), kind, matched + 1));
                        pending.extend(children()?.into_iter().map(|(name, kind)| {
                            // `**` goes on matching inside a directory, and ends at anything else.
                            let matched = if kind == FileKind::Directory {
                                matched
                            } else {
                                matched + 1
                            };
                            (below(&name), Some(kind), matched)
                        }));
                    }
                }
            }
            _ => {}
        }
    }

    // Git's files differ between checkouts, so they must not make a saved plan stale.
    let all: Vec<&str> = found.iter().map(String::as_str).collect();
    let without_git: Vec<&str> = all
        .iter()
        .copied()
        .filter(|path| !belongs_to_git(path))
        .collect();
    let noted: Vec<Value> = without_git.iter().copied().map(Value::string).collect();
    args.files()
        .note_matches(args.moment, &base, &pattern, &noted);
    // Earlier releases of pravo left Git's files out of the result.
    let paths = args.corrected(without_git.join("\0"), all.join("\0"));
    Ok(Value::set(
        Type::String,
        paths.split_terminator('\0').map(Value::string).collect(),
    ))
}

fn belongs_to_git(path: &str) -> bool {
    path.split('/').any(|name| name.eq_ignore_ascii_case(GIT))
}
