//! The arguments of an `@embed` attribute.

use crate::kubernetes::Hooks;
use crate::load::attribute::arguments;

/// What an attribute asks for.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EmbedRequest {
    pub(super) path: String,
    pub(super) files: FileSelection,
    pub(super) kind: Option<String>,
    pub(super) may_be_empty: bool,
    pub(super) hooks: Hooks,
}

/// What a path names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FileSelection {
    One,
    Glob,
    Directory,
}

const BUNDLE_TYPE: &str = "kubernetes";

impl EmbedRequest {
    /// Parses and checks the arguments of an `@embed` attribute. If an argument is repeated, the
    /// last one counts.
    pub(super) fn parse(body: &str) -> Result<Self, String> {
        let arguments: Vec<(String, String)> = arguments(body).collect();
        let get = |name: &str| {
            arguments
                .iter()
                .rfind(|(key, _)| key == name)
                .map(|(_, value)| value.clone())
        };
        let path = |name: &str| get(name).filter(|path| !path.is_empty());

        let kind = get("type");
        let may_be_empty = get("allowEmptyGlob").is_some();
        let is_bundle = kind.as_deref() == Some(BUNDLE_TYPE);
        let is_known = |key: &str| matches!(key, "file" | "glob" | "dir" | "type" | "hooks" | "");
        if let Some((key, _)) = arguments
            .iter()
            .find(|(key, _)| is_bundle && !is_known(key))
        {
            return Err(format!(
                "type=kubernetes takes file=, glob=, dir= and hooks=, but not {key}"
            ));
        }

        let directory = if is_bundle { path("dir") } else { None };
        let (path, files) = match (path("file"), path("glob"), directory) {
            (Some(file), None, None) if !may_be_empty => (file, FileSelection::One),
            (None, Some(glob), None) => (glob, FileSelection::Glob),
            (None, None, Some(directory)) => (
                directory.trim_end_matches('/').to_owned(),
                FileSelection::Directory,
            ),
            (Some(_), None, None) => {
                return Err("allowEmptyGlob can only be used with glob=".to_owned());
            }
            (None, None, None) => {
                return Err("@embed needs file= or glob=, or dir= with type=kubernetes".to_owned());
            }
            (Some(_), Some(_), _) => return Err("@embed takes file= or glob=, not both".to_owned()),
            (_, _, Some(_)) => {
                return Err("@embed takes dir= instead of file= or glob=, not with them".to_owned());
            }
        };
        check_plain_path(&path)?;

        let extension = path
            .rsplit('/')
            .next()
            .and_then(|name| name.rsplit_once('.'))
            .map(|(_, extension)| extension);
        if files == FileSelection::Glob
            && kind.is_none()
            && extension.is_none_or(|extension| extension.contains(['*', '?', '[', '\\']))
        {
            return Err(
                "cannot infer the file type from the pattern: add type=json, yaml, toml, text or \
                 binary"
                    .to_owned(),
            );
        }

        let hooks = match get("hooks") {
            Some(hooks) if is_bundle => Hooks::parse(&hooks)?,
            _ => Hooks::default(),
        };
        Ok(Self {
            path,
            files,
            kind,
            may_be_empty,
            hooks,
        })
    }

    pub(super) fn is_bundle(&self) -> bool {
        self.kind.as_deref() == Some(BUNDLE_TYPE)
    }
}

/// Checks that a path is relative, normalized, and does not leave the directory.
fn check_plain_path(path: &str) -> Result<(), String> {
    if path.starts_with('/') {
        return Err(
            "the path of an embedded file must be relative, and must be in this file's directory \
             or below it"
                .to_owned(),
        );
    }
    if path.split('/').any(|segment| segment == "..") {
        return Err("files in parent directories cannot be embedded".to_owned());
    }
    if path
        .split('/')
        .any(|segment| segment.is_empty() || segment == ".")
    {
        return Err(format!(
            "the path {path:?} is not normalized: remove empty and \".\" segments"
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_checked() {
        let parse = |body: &str| {
            EmbedRequest::parse(body).map(|request| (request.path, request.files, request.kind))
        };
        assert_eq!(
            parse("file=a.json"),
            Ok(("a.json".into(), FileSelection::One, None))
        );
        assert_eq!(
            parse("glob=\"x/*.json\", type=text"),
            Ok(("x/*.json".into(), FileSelection::Glob, Some("text".into())))
        );
        assert_eq!(
            parse("dir=x/,type=kubernetes"),
            Ok((
                "x".into(),
                FileSelection::Directory,
                Some("kubernetes".into())
            ))
        );
        for wrong in [
            "",
            "file=a.json,glob=b",
            "file=/a",
            "file=../a",
            "file=a//b",
            "glob=*",
            "file=a,allowEmptyGlob",
            "dir=a",
        ] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        for wrong in [
            "dir=..",
            "dir=/",
            "dir=a,file=b",
            "glob=a,allowEmptyGlob",
            "file=a,hook=skip",
            "file=a,hooks=run",
        ] {
            assert!(
                parse(&format!("{wrong},type=kubernetes")).is_err(),
                "{wrong}"
            );
        }
    }
}
