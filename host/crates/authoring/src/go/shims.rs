//! Redirects parts of Go's standard library to the host.
//!
//! A shim is a file that is added to a standard package. Each function in it takes the place of the
//! package's function with that name, which stays available with the prefix `original`. So a shim
//! works with every version of Go that keeps those few signatures, and otherwise fails to compile.

use pravo_diag::Diagnostic;

use super::installation::GoPackage;
use crate::embedded::{self, ProjectFile};
use crate::project::file_error;

const MAX_SOURCE: u64 = 16 << 20;

/// Each shim with the import path of its package.
pub(super) fn all() -> impl Iterator<Item = (String, ProjectFile)> {
    embedded::below("sdk/go/_overlay/std").filter_map(|file| {
        let (package, name) = file.path.rsplit_once('/')?;
        Some((package.to_owned(), ProjectFile::new(name, file.text())))
    })
}

/// The files of a package that a shim adds or changes.
pub(super) fn apply(
    shim: &ProjectFile,
    package: &GoPackage,
) -> Result<Vec<ProjectFile>, Diagnostic> {
    let mut files = vec![shim.clone()];
    for name in &package.go_files {
        let path = package.dir.join(name);
        let source = pravo_files::read_text(&path, MAX_SOURCE)
            .map_err(|error| file_error("read", &path, &error))?;
        let renamed = rename_originals(&source, &shim.text());
        if renamed != source {
            files.push(ProjectFile::new(name, renamed));
        }
    }
    Ok(files)
}

/// Renames each function of `source` that `shim` also declares: `open` becomes `originalOpen`. Go
/// allows several `init` functions, so those keep their name.
fn rename_originals(source: &str, shim: &str) -> String {
    let mut source = source.to_owned();
    for (start, name) in shim.lines().filter_map(split_function_header) {
        if name == "init" {
            continue;
        }
        let mut letters = name.chars();
        let first = letters.next().map(|first| first.to_ascii_uppercase());
        let capitalised: String = first.into_iter().chain(letters).collect();
        source = source.replace(
            &format!("\n{start}{name}("),
            &format!("\n{start}original{capitalised}("),
        );
    }
    source
}

/// Splits the first line of a function into what precedes its name, including a receiver, and the
/// name.
fn split_function_header(line: &str) -> Option<(&str, &str)> {
    let rest = line.strip_prefix("func ")?;
    let rest = if rest.starts_with('(') {
        rest.split_once(") ")?.1
    } else {
        rest
    };
    Some((line.strip_suffix(rest)?, rest.split_once('(')?.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_declarations_that_a_shim_repeats_are_renamed() {
        let shim = "package p\nfunc init() {}\nfunc open(path string) error\nfunc (c *Cmd) \
                    Start() error {\n}\n";
        let source = "package p\nfunc init() {}\nfunc open(p string) error { open(p) }\nfunc \
                      openat() {}\nfunc (c *Cmd) Start() error\nfunc (t *Timer) Start()\n";
        let expected = source
            .replace("func open(", "func originalOpen(")
            .replace("Cmd) Start(", "Cmd) originalStart(");
        assert_eq!(rename_originals(source, shim), expected);
    }
}
