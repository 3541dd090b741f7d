//! Checks links between pages: the file must exist, and a fragment must name one of its headings.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

/// A page whose links are checked.
#[derive(Clone, Debug)]
pub struct Document {
    /// Its text.
    pub text: String,
    /// The path that its links are resolved against, relative to the repository.
    pub path: PathBuf,
}

/// The fragment of a heading, as GitHub derives it: in lower case, with hyphens for spaces and no
/// punctuation except `-` and `_`.
pub fn fragment(heading: &str) -> String {
    let kept = heading.trim().to_lowercase();
    kept.chars()
        .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'))
        .map(|c| if c == ' ' { '-' } else { c })
        .collect()
}

/// The lines outside code blocks, numbered from 1.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut inside = false;
    text.lines().enumerate().filter_map(move |(index, line)| {
        if line.trim_start().starts_with("```") {
            inside = !inside;
            return None;
        }
        (!inside).then_some((index + 1, line))
    })
}

fn fragments(text: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for (_, line) in prose(text) {
        let heading = line.trim_start_matches('#');
        if heading.len() < line.len() && heading.starts_with(' ') {
            let base = fragment(&heading.replace('`', ""));
            let repetitions = found.iter().filter(|known| **known == base).count();
            found.push(if repetitions == 0 {
                base
            } else {
                format!("{base}-{repetitions}")
            });
        }
    }
    found
}

/// The targets of the inline links of a line, ignoring code spans.
fn targets(line: &str) -> Vec<String> {
    let mut plain = String::new();
    for (index, part) in line.split('`').enumerate() {
        plain.push_str(if index % 2 == 0 { part } else { "code" });
    }
    let mut found = Vec::new();
    let mut rest = plain.as_str();
    while let Some(at) = rest.find("](") {
        rest = &rest[at + 2..];
        if let Some(end) = rest.find(')') {
            found.push(
                rest[..end]
                    .split_whitespace()
                    .next()
                    .unwrap_or_default()
                    .to_owned(),
            );
        }
    }
    found
}

fn normal(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => {
                out.pop();
            }
            Component::CurDir => {}
            other => out.push(other),
        }
    }
    out
}

/// Every broken link, as `page:line: target`. `exists` decides about targets that are not among the
/// pages.
pub fn broken(pages: &[Document], exists: &dyn Fn(&Path) -> bool) -> Vec<String> {
    let known: BTreeMap<PathBuf, Vec<String>> = pages
        .iter()
        .map(|page| (normal(&page.path), fragments(&page.text)))
        .collect();
    let mut wrong = Vec::new();
    for page in pages {
        for (line, text) in prose(&page.text) {
            for target in targets(text) {
                if target.contains("://") || target.starts_with("mailto:") {
                    continue;
                }
                let (file, fragment) = target
                    .split_once('#')
                    .map_or((target.as_str(), None), |(file, fragment)| {
                        (file, Some(fragment))
                    });
                let path = if file.is_empty() {
                    normal(&page.path)
                } else {
                    normal(&page.path.parent().unwrap_or(Path::new("")).join(file))
                };
                let found = match (known.get(&path), fragment) {
                    (Some(fragments), Some(fragment)) => {
                        fragments.iter().any(|known| known == fragment)
                    }
                    (Some(_), None) => true,
                    (None, _) => exists(&path),
                };
                if !found {
                    wrong.push(format!("{}:{line}: {target}", page.path.display()));
                }
            }
        }
    }
    wrong
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fragments_are_derived_as_on_github() {
        assert_eq!(fragment("Refresh age"), "refresh-age");
        assert_eq!(fragment("create_before_destroy"), "create_before_destroy");
        assert_eq!(fragment("What's new?"), "whats-new");
    }

    #[test]
    fn broken_links_are_named() {
        let page = |path: &str, text: &str| Document {
            text: text.into(),
            path: path.into(),
        };
        let pages = [
            page(
                "a/one.md",
                "# One\n[x](two.md#second-part) [y](../b.md) [z](#one) \
                 [`c`](two.md)\n```\n[no](nowhere.md)\n```\n`[no](nowhere.md)`\n[bad](two.md#\
                 third)\n[bad](three.md)",
            ),
            page(
                "a/two.md",
                "# Two\n## Second part\n[w](https://example.com/x)",
            ),
            page("b.md", ""),
        ];
        assert_eq!(
            broken(&pages, &|_| false),
            ["a/one.md:7: two.md#third", "a/one.md:8: three.md"]
        );
    }
}
