//! Schemas of the `tool/…` packages, so that files that define tasks for `cue cmd` can be
//! evaluated. pravo does not run tasks.

/// The source of a package.
pub(super) fn source(import_path: &str) -> Option<&'static str> {
    Some(match import_path {
        "tool/cli" => include_str!("tool/cli.cue"),
        "tool/exec" => include_str!("tool/exec.cue"),
        "tool/file" => include_str!("tool/file.cue"),
        "tool/http" => include_str!("tool/http.cue"),
        "tool/os" => include_str!("tool/os.cue"),
        _ => return None,
    })
}
