//! Finds the files that functions such as `file` read, without evaluating the code.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use pravo_diag::FileId;
use pravo_files::Scope;
use pravo_hcl::limits::SOURCE_BYTES;
use pravo_hcl::syntax::{self, Call, Expression, ExpressionKind};

use super::Tree;
use crate::files::FUNCTIONS;

/// The files that a module and the modules below it name in calls of functions.
#[derive(Debug, Default)]
pub struct NamedFiles {
    /// Absolute paths of files, and of directories of which any file may be read.
    pub paths: BTreeSet<PathBuf>,
    /// Whether a function gets a path that only an evaluation can tell.
    pub is_incomplete: bool,
}

impl NamedFiles {
    /// Searches all modules of `tree`. `root` is absolute.
    pub fn of(tree: &Tree, root: &Path, scope: &Scope, workspace: &str) -> Self {
        let mut named = Self::default();
        for (_, tree) in tree.all() {
            let search = ModuleSearch {
                root,
                scope,
                module: &tree.path,
                workspace,
            };
            let mut has_computed_path = false;
            for file in &tree.module.files {
                has_computed_path |= file.may_have_argument(&mut |argument| {
                    search.add_paths(argument, &mut named.paths).is_none()
                });
            }

            // Apart from its own files, which the lock file pins, a download can read only the root's.
            if has_computed_path && tree.download.is_some() {
                named.paths.insert(root.to_owned());
            } else {
                named.is_incomplete |= has_computed_path;
            }
        }
        named
    }
}

/// The values that are known in a module before it is evaluated.
struct ModuleSearch<'a> {
    root: &'a Path,
    scope: &'a Scope,
    /// The value of `path.module`.
    module: &'a str,
    workspace: &'a str,
}

impl ModuleSearch<'_> {
    /// Adds the paths that the calls in an expression read. `None` if one of them is computed.
    fn add_paths(&self, expression: &Expression, paths: &mut BTreeSet<PathBuf>) -> Option<()> {
        for call in expression.calls() {
            let function = name_of(call);
            if !FUNCTIONS.contains(&function) {
                continue;
            }

            let path = self.root.join(self.constant(call.arguments.first()?)?);
            let may_read_elsewhere = match function {
                "fileset" => self.constant(call.arguments.get(1)?)?.contains(".."),
                "templatefile" => self.template_reads_files(&path),
                _ => false,
            };
            if may_read_elsewhere {
                return None;
            }
            paths.insert(path);
        }
        Some(())
    }

    /// A template that cannot be read or parsed makes its call fail, and so reads nothing.
    fn template_reads_files(&self, path: &Path) -> bool {
        let Ok(text) = self.scope.read_text(path, SOURCE_BYTES as u64) else {
            return false;
        };
        syntax::parse_template(FileId(0), &text).is_ok_and(|template| template.may_call(&FUNCTIONS))
    }

    /// The value of a string that consists of literals, `path.NAME` and the workspace.
    fn constant(&self, expression: &Expression) -> Option<String> {
        match &expression.kind {
            ExpressionKind::Literal(value) => value.as_str().map(str::to_owned),
            ExpressionKind::Template(parts) => {
                parts.iter().map(|part| self.constant(part)).collect()
            }
            ExpressionKind::Interpolation(inner) | ExpressionKind::Parentheses(inner) => {
                self.constant(inner)
            }
            ExpressionKind::Traversal(..) => {
                let reference = expression.as_reference()?;
                let value = match (reference.root, reference.name(0)?) {
                    ("path", "module") => self.module,
                    ("path", "root" | "cwd") => ".",
                    ("terraform", "workspace") => self.workspace,
                    _ => return None,
                };
                Some(value.to_owned())
            }
            _ => None,
        }
    }
}

fn name_of(call: &Call) -> &str {
    call.name.strip_prefix("core::").unwrap_or(&call.name)
}
