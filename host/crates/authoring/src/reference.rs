//! A project's copy of its SDK's reference.
//!
//! The pages keep their paths from the repository, so the links between them work unchanged. A link
//! to any other file becomes that file's name. The manual is installed with pravo, and embedding it
//! would rebuild the binary after every edit to it.

use pravo_registry::Package;

use crate::embedded::{self, ProjectFile};
use crate::sdk_copy::DIRECTORY;

/// A page of the repository that the binary carries.
pub(crate) struct ReferencePage {
    title: &'static str,
    path: &'static str,
}

pub(crate) const RUST: ReferencePage = ReferencePage {
    title: "The Rust SDK",
    path: "sdk/README.md",
};
pub(crate) const GO: ReferencePage = ReferencePage {
    title: "Providers in Go",
    path: "sdk/go/README.md",
};
pub(crate) const TYPESCRIPT: ReferencePage = ReferencePage {
    title: "Providers in TypeScript",
    path: "sdk/typescript/README.md",
};
pub(crate) const PROTOCOL: ReferencePage = ReferencePage {
    title: "The manifest and the component protocol",
    path: "wit/README.md",
};

const NOTE: &str = "> Paths in parentheses name files of pravo's source code. Those in `docs` are \
                    its manual,\n> which pravo's packages install in `share/doc/pravo`.";

/// The pages, relative to the project's copy of the SDK.
pub(crate) fn files(pages: &[ReferencePage]) -> impl Iterator<Item = ProjectFile> {
    pages.iter().filter_map(|page| {
        let text = without_dead_links(&embedded::file(page.path)?.text(), page.path, pages);
        let (title, body) = text.split_once('\n')?;
        Some(ProjectFile::new(
            page.path,
            format!("{title}\n\n{NOTE}\n{body}"),
        ))
    })
}

/// The README of a new project, which leads to the pages.
pub(crate) fn readme(package: &Package, pages: &[ReferencePage]) -> ProjectFile {
    let links: String = pages
        .iter()
        .map(|ReferencePage { title, path }| format!("- [{title}]({DIRECTORY}/{path})\n"))
        .collect();
    let text = format!(
        "# {}\n\nA provider for pravo. Test it with `pravo provider test`, and build it with \
         `pravo provider build`.\n\n## Reference\n\n{links}",
        package.short()
    );
    ProjectFile::new("README.md", text)
}

/// Replaces each relative Markdown link in `text` with its label and the target's path, unless the
/// target is among the `copied` pages. `page` is the path of `text` in the repository.
fn without_dead_links(text: &str, page: &str, copied: &[ReferencePage]) -> String {
    // Each piece has at most one link, at its end.
    let unlinked = |piece: &str| {
        let (start, target) = piece.strip_suffix(')')?.rsplit_once("](")?;
        let (before, label) = start.rsplit_once('[')?;
        let (path, anchor) = resolve(page, target)?;
        let is_dead = copied.iter().all(|page| page.path != path);
        is_dead.then(|| format!("{before}{label} (`{path}{anchor}`)"))
    };
    text.split_inclusive(')')
        .map(|piece| unlinked(piece).unwrap_or_else(|| piece.to_owned()))
        .collect()
}

/// The path and the `#anchor` that a link on a page leads to, unless it is a URL.
fn resolve<'t>(page: &str, target: &'t str) -> Option<(String, &'t str)> {
    if target.contains("://") {
        return None;
    }
    let (relative, anchor) = target.split_at(target.find('#').unwrap_or(target.len()));
    let mut steps: Vec<&str> = page.split('/').collect();
    if !relative.is_empty() {
        steps.pop();
    }
    for step in relative.split('/') {
        match step {
            "" | "." => {}
            ".." => _ = steps.pop(),
            _ => steps.push(step),
        }
    }
    Some((steps.join("/"), anchor))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::{Path, PathBuf};

    use pravo_files::Environment;

    use super::*;
    use crate::{Language, Project, SdkUpdate};

    fn project(language: Language) -> (tempfile::TempDir, PathBuf) {
        let parent = tempfile::tempdir().unwrap();
        let directory = parent.path().join("cards");
        let package = Package::from_short("acme/cards").unwrap();
        Project::create(&directory, &package, language).unwrap();
        (parent, directory)
    }

    fn pages_below(path: PathBuf) -> Vec<PathBuf> {
        match fs::read_dir(&path) {
            Ok(entries) => entries
                .flat_map(|entry| pages_below(entry.unwrap().path()))
                .collect(),
            Err(_) if path.extension().is_some_and(|found| found == "md") => vec![path],
            Err(_) => Vec::new(),
        }
    }

    /// A page without its blocks of code.
    fn prose(page: &Path) -> String {
        let text = fs::read_to_string(page).unwrap();
        text.split("\n```").step_by(2).collect()
    }

    fn has_anchor(page: &Path, anchor: &str) -> bool {
        prose(page)
            .lines()
            .filter_map(|line| line.strip_prefix('#')?.split_once(' '))
            .map(|(_, heading)| heading.to_lowercase().replace(' ', "-"))
            .any(|id| id.replace(|c: char| !c.is_alphanumeric() && !"-_".contains(c), "") == anchor)
    }

    #[test]
    fn a_new_project_has_its_reference_and_no_dead_link() {
        for &language in Language::ALL {
            let (_parent, directory) = project(language);
            let reference = match language {
                Language::Rust => "](pravo-sdk/sdk/README.md)".to_owned(),
                _ => format!("](pravo-sdk/sdk/{language}/README.md)"),
            };
            assert!(prose(&directory.join("README.md")).contains(&reference));
            for page in pages_below(directory) {
                let text = prose(&page);
                let is_definition = |line: &str| line.starts_with('[') && line.contains("]: ");
                assert!(
                    !text.lines().any(is_definition),
                    "{page:?}: use inline links"
                );
                let targets = text
                    .split("](")
                    .skip(1)
                    .filter_map(|rest| rest.split(')').next());
                for target in targets.filter(|target| !target.starts_with("https://")) {
                    let (file, anchor) = match target.split_once('#').unwrap_or((target, "")) {
                        ("", anchor) => (page.clone(), anchor),
                        (path, anchor) => (page.with_file_name(path), anchor),
                    };
                    assert!(
                        file.exists() && (anchor.is_empty() || has_anchor(&file, anchor)),
                        "{language}: {page:?} links to {target}"
                    );
                }
            }
        }
    }

    #[test]
    fn only_a_link_to_a_missing_file_becomes_its_name() {
        let kept = "[a](#b) ([c](../README.md#d)) [e](https://f.example) [g]";
        let text = format!("{kept} [two\nwords](../../docs/h.md#i).");
        assert_eq!(
            without_dead_links(&text, GO.path, &[GO, RUST]),
            format!("{kept} two\nwords (`docs/h.md#i`).")
        );
    }

    #[test]
    fn an_update_brings_the_reference_but_gives_go_no_new_copy() {
        for &language in Language::ALL {
            let (_parent, directory) = project(language);
            let project = Project::open(&directory, &Environment::default()).unwrap();
            assert_eq!(project.update_sdk(false), Ok(SdkUpdate::Unchanged));
            let copy = directory.join(DIRECTORY);
            fs::remove_file(copy.join(PROTOCOL.path)).unwrap();
            assert_eq!(project.update_sdk(false), Ok(SdkUpdate::Updated(1)));
            fs::remove_dir_all(&copy).unwrap();
            project.update_sdk(false).unwrap();
            assert_eq!(copy.exists(), language != Language::Go);
        }
    }
}
