//! A project's copy of the SDK.
//!
//! The copy lists its files with their hashes in `SHA256SUMS`, in the format of `sha256sum`. An
//! update uses that list to tell pravo's files from the author's edits. It never touches a file
//! that is in neither the old copy nor the new one.

use std::collections::BTreeMap;
use std::path::{Component, Path};
use std::{fs, io};

use pravo_diag::Diagnostic;
use pravo_registry::ContentHash;

use crate::embedded::{self, ProjectFile};
use crate::project::{file_error, write_files};

/// The directory of the copy, in the project.
pub(crate) const DIRECTORY: &str = "pravo-sdk";

const CHECKSUMS: &str = "SHA256SUMS";

/// The size limit for a file of the copy.
const MAX_FILE: u64 = 16 << 20;

const README: &str =
    "This is a copy of pravo's provider SDK. Commit it with the project, and do not edit it.
`pravo provider update-sdk` replaces it with the SDK of the installed pravo.
The reference is README.md in sdk (for Rust), sdk/go or sdk/typescript.
";

/// What an update did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SdkUpdate {
    /// The project has no copy and needs none, because every build uses the SDK of the installed
    /// pravo.
    NotNeeded,
    /// The copy was up to date.
    Unchanged,
    /// The project had no copy.
    Created,
    /// This many files were written or removed.
    Updated(usize),
}

/// The files of a new copy, relative to the project.
pub(crate) fn files(sdk: Vec<ProjectFile>) -> Vec<ProjectFile> {
    let files = with_common_files(sdk);
    let checksums = checksums(&files);
    files
        .into_iter()
        .chain([checksums])
        .map(|file| file.moved_into(DIRECTORY))
        .collect()
}

pub(crate) fn exists(project: &Path) -> bool {
    project.join(DIRECTORY).join(CHECKSUMS).is_file()
}

/// Whether the project has a copy whose recorded hashes differ from those of the files in `sdk`.
/// The author's edits do not count.
pub(crate) fn is_outdated(project: &Path, sdk: &[ProjectFile]) -> bool {
    exists(project)
        && recorded_hashes(&project.join(DIRECTORY)).is_ok_and(|recorded| {
            sdk.iter()
                .any(|file| recorded.get(&file.path) != Some(&hash(&file.contents)))
        })
}

/// Makes the project's copy equal to `sdk`. Changes nothing if the author has edited the copy,
/// unless `force` is set.
pub(crate) fn update(
    project: &Path,
    sdk: Vec<ProjectFile>,
    force: bool,
) -> Result<SdkUpdate, Diagnostic> {
    let directory = project.join(DIRECTORY);
    if directory.is_symlink() {
        return Err(Diagnostic::error(
            "provider.sdk",
            format!(
                "{} is a symbolic link, not a copy of the SDK",
                directory.display()
            ),
        )
        .with_help("update what it points to, or remove the link and run this command again"));
    }

    // Compare three hashes for each file: as pravo wrote it, as it should be, and as it is now.
    let is_new = !directory.exists();
    let recorded = recorded_hashes(&directory)?;
    let files = with_common_files(sdk);
    let wanted: BTreeMap<&str, String> = files
        .iter()
        .map(|file| (file.path.as_str(), hash(&file.contents)))
        .collect();
    let mut present = BTreeMap::new();
    for path in wanted
        .keys()
        .copied()
        .chain(recorded.keys().map(String::as_str))
    {
        if let Some(contents) = read(&directory.join(path))? {
            present.insert(path, hash(&contents));
        }
    }

    // A file that is already as it should be loses nothing, so it does not count as edited.
    let is_edited = |(path, hash): &(&&str, &String)| {
        recorded.get(**path) != Some(hash) && wanted.get(*path) != Some(hash)
    };
    let edited: Vec<String> = present
        .iter()
        .filter(is_edited)
        .map(|(path, _)| format!("{DIRECTORY}/{path}"))
        .collect();
    if !edited.is_empty() && !force {
        return Err(Diagnostic::error(
            "provider.sdk",
            "the project's copy of the SDK has been edited",
        )
        .with_detail(edited.join("\n"))
        .with_help("nothing was changed; --force discards these edits"));
    }

    let outdated: Vec<&ProjectFile> = files
        .iter()
        .filter(|file| present.get(file.path.as_str()) != wanted.get(file.path.as_str()))
        .collect();
    let obsolete: Vec<_> = present
        .keys()
        .filter(|path| !wanted.contains_key(*path))
        .map(|path| directory.join(path))
        .collect();
    let changes = outdated.len() + obsolete.len();

    write_files(&directory, outdated)?;
    obsolete
        .iter()
        .try_for_each(|path| remove(&directory, path))?;
    // The list is written last, so that an interrupted update can be repeated.
    write_files(&directory, [&checksums(&files)])?;

    Ok(if is_new {
        SdkUpdate::Created
    } else if changes == 0 {
        SdkUpdate::Unchanged
    } else {
        SdkUpdate::Updated(changes)
    })
}

/// Removes a file of the copy, and the directories that this leaves empty.
fn remove(copy: &Path, file: &Path) -> Result<(), Diagnostic> {
    fs::remove_file(file).map_err(|error| file_error("remove", file, &error))?;
    for parent in file.ancestors().skip(1) {
        if parent == copy || fs::remove_dir(parent).is_err() {
            break;
        }
    }
    Ok(())
}

/// Adds the files that every copy has.
fn with_common_files(mut files: Vec<ProjectFile>) -> Vec<ProjectFile> {
    files.extend(embedded::file("LICENSE"));
    files.push(ProjectFile::new("README.txt", README));
    files.sort_by(|one, other| one.path.cmp(&other.path));
    files
}

fn checksums(files: &[ProjectFile]) -> ProjectFile {
    ProjectFile::new(
        CHECKSUMS,
        files
            .iter()
            .map(|file| format!("{}  {}\n", hash(&file.contents), file.path))
            .collect::<String>(),
    )
}

/// Returns the SHA-256 of a text file in hex. Line endings do not count, because Git may convert
/// them.
fn hash(contents: &[u8]) -> String {
    ContentHash::of(
        String::from_utf8_lossy(contents)
            .replace("\r\n", "\n")
            .as_bytes(),
    )
    .hex()
}

/// Reads the hash that each file had when pravo wrote it, by the file's path within `directory`.
fn recorded_hashes(directory: &Path) -> Result<BTreeMap<String, String>, Diagnostic> {
    let path = directory.join(CHECKSUMS);
    let text = pravo_files::decode_text(read(&path)?.unwrap_or_default())
        .map_err(|error| file_error("read", &path, &error))?;
    let entry = |(line, number): (&str, usize)| match line.split_once("  ") {
        Some((hash, file)) if stays_inside(directory, Path::new(file)) => {
            Ok((file.to_owned(), hash.to_owned()))
        }
        _ => Err(Diagnostic::error(
            "provider.sdk",
            format!(
                "line {number} of {} does not name a file of the copy",
                path.display()
            ),
        )
        .with_help(format!(
            "restore the file, or delete {DIRECTORY} and run this command again"
        ))),
    };
    text.lines()
        .zip(1..)
        .filter(|(line, _)| !line.trim().is_empty())
        .map(entry)
        .collect()
}

/// Whether the path `file` stays below `directory`: it is relative, has no `..`, and passes through
/// no symbolic link.
fn stays_inside(directory: &Path, file: &Path) -> bool {
    file.components()
        .all(|step| matches!(step, Component::Normal(_)))
        && !file
            .ancestors()
            .any(|path| directory.join(path).is_symlink())
}

fn read(path: &Path) -> Result<Option<Vec<u8>>, Diagnostic> {
    match pravo_files::read_bytes(path, MAX_FILE) {
        Ok(contents) => Ok(Some(contents)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(file_error("read", path, &error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sdk(files: &[(&str, &str)]) -> Vec<ProjectFile> {
        files
            .iter()
            .map(|(path, text)| ProjectFile::new(*path, *text))
            .collect()
    }

    fn project() -> tempfile::TempDir {
        let project = tempfile::tempdir().unwrap();
        write_files(
            project.path(),
            &files(sdk(&[
                ("src/kept", "a\n"),
                ("src/changed", "b\n"),
                ("src/removed", "c\n"),
            ])),
        )
        .unwrap();
        project
    }

    fn newer() -> Vec<ProjectFile> {
        sdk(&[
            ("src/kept", "a\n"),
            ("src/changed", "B\n"),
            ("src/added", "d\n"),
        ])
    }

    #[test]
    fn an_update_changes_only_the_files_of_the_sdk() {
        let project = project();
        let source = project.path().join("pravo-sdk/src");
        fs::write(source.join("own"), "mine").unwrap();
        fs::write(source.join("kept"), "a\r\n").unwrap();
        assert_eq!(
            update(project.path(), newer(), false),
            Ok(SdkUpdate::Updated(3))
        );
        let text = |name| fs::read_to_string(source.join(name)).ok();
        assert_eq!(
            ["changed", "added", "own", "removed"].map(text),
            [
                Some("B\n".into()),
                Some("d\n".into()),
                Some("mine".into()),
                None
            ]
        );
        assert_eq!(
            update(project.path(), newer(), false),
            Ok(SdkUpdate::Unchanged)
        );
    }

    #[test]
    fn an_update_leaves_no_empty_directory() {
        let project = project();
        update(project.path(), sdk(&[("moved", "a\n")]), false).unwrap();
        assert!(!project.path().join("pravo-sdk/src").exists());
    }

    #[test]
    fn edits_are_discarded_only_by_force() {
        for name in ["kept", "changed", "removed", "added"] {
            let project = project();
            let path = project.path().join("pravo-sdk/src").join(name);
            fs::write(&path, "edited").unwrap();
            let refusal = update(project.path(), newer(), false).unwrap_err();
            assert!(
                format!("{refusal:?}").contains(&format!("pravo-sdk/src/{name}")),
                "{refusal:?}"
            );
            assert_eq!(fs::read_to_string(&path).unwrap(), "edited");
            update(project.path(), newer(), true).unwrap();
            assert_ne!(fs::read_to_string(&path).ok().as_deref(), Some("edited"));
        }
    }

    #[test]
    fn the_list_cannot_name_a_file_outside_the_copy() {
        let project = project();
        fs::write(project.path().join("precious"), "x").unwrap();
        std::os::unix::fs::symlink(project.path(), project.path().join("pravo-sdk/link")).unwrap();
        for path in [
            "../precious",
            "link/precious",
            &project.path().join("precious").display().to_string(),
        ] {
            fs::write(
                project.path().join("pravo-sdk/SHA256SUMS"),
                format!("{}  {path}\n", hash(b"x")),
            )
            .unwrap();
            assert!(
                update(project.path(), newer(), true)
                    .unwrap_err()
                    .summary
                    .contains("line 1")
            );
            assert!(project.path().join("precious").exists());
        }
    }
}
