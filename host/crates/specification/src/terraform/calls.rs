//! The modules that CUE calls, found in the syntax.
//!
//! `$source` and `$version` choose the module, and so the type of `PACKAGE.#Module`. Like those of
//! a provider, they must be literals next to it. Unlike those, they hold only for that one use, so
//! a package can stand for several modules.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use pravo_cue::syntax::ast::{Declaration, Expression, File};
use pravo_diag::{Diagnostic, Span};
use pravo_terraform::tree::{Request, Tree};

use crate::imports::{Imports, without_qualifier};
use crate::load::{Package, Reader};
use crate::requirements::{DeclaredAtPath, DefinitionUse, uses};
use crate::{literals, synthetic};

/// The prefix of the import paths of Terraform's modules.
pub(crate) const MODULES: &str = "pravo.dev/modules/";

#[derive(Clone)]
pub(crate) struct CalledModule {
    pub(crate) selection: ModuleSelection,
    pub(crate) tree: Arc<Tree>,
}

/// What selects a module, as it is written.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct ModuleSelection {
    pub(crate) package: String,
    pub(crate) source: Option<String>,
    pub(crate) version: Option<String>,
}

/// The first use of a module.
struct Call {
    selection: ModuleSelection,
    key: String,
    span: Span,
}

/// The definition around the `#Module` of a package's second or later module.
pub(crate) fn definition_holder(index: usize) -> String {
    format!("#Call{index}")
}

/// Reads each module that is called, and points each use of `#Module` to the definition for its
/// module.
pub(super) fn read(
    reader: &mut Reader,
    root: &mut Package,
    imports: &mut Imports,
    warnings: &mut Vec<Diagnostic>,
) -> Result<Vec<CalledModule>, Vec<Diagnostic>> {
    let imported: BTreeMap<&str, Span> = imports
        .paths
        .iter()
        .filter(|(path, _)| path.starts_with(MODULES))
        .map(|(path, span)| (without_qualifier(path), *span))
        .collect();
    if imported.is_empty() {
        return Ok(Vec::new());
    }

    let mut calls = Vec::new();
    for package in std::iter::once(root).chain(imports.packages.values_mut()) {
        let redirected = find_calls(&package.files, &mut calls).map_err(|error| vec![error])?;
        if !redirected.is_empty() {
            Arc::make_mut(&mut package.files)
                .iter_mut()
                .for_each(|file| redirect(file, &redirected));
        }
    }

    // A package that is imported without a use of its `#Module` still needs a module.
    for (package, span) in imported {
        if calls.iter().all(|call| call.selection.package != package) {
            add_call(
                &mut calls,
                ModuleSelection {
                    package: package.to_owned(),
                    source: None,
                    version: None,
                },
                &[],
                span,
            );
        }
    }

    let mut called = Vec::new();
    let mut errors = Vec::new();
    for call in calls {
        match call.read(reader, warnings) {
            Ok(tree) => called.push(CalledModule {
                selection: call.selection,
                tree,
            }),
            Err(more) => errors.extend(more),
        }
    }
    if errors.is_empty() {
        Ok(called)
    } else {
        Err(errors)
    }
}

/// Adds the calls in the files of a package. Returns the uses of `#Module` that are not for the
/// first module of their package.
///
/// Each is keyed by its position, and has the index of its call in `calls`. [`redirect`] uses that
/// index to point it to the definition that is generated for its module.
fn find_calls(files: &[File], calls: &mut Vec<Call>) -> Result<HashMap<Span, usize>, Diagnostic> {
    let mut redirected = HashMap::new();
    for (path, declared) in uses(files, MODULES, "#Module") {
        for used in &declared.uses {
            let source = literal(&declared, used, "$source")?;
            let version = literal(&declared, used, "$version")?;
            let index = add_call(
                calls,
                ModuleSelection {
                    package: used.package.clone(),
                    source,
                    version,
                },
                &path,
                used.span,
            );
            if calls
                .iter()
                .take(index)
                .any(|earlier| earlier.selection.package == used.package)
            {
                redirected.insert(used.span, index);
            }
        }
    }
    Ok(redirected)
}

/// The value of a field that applies whenever the use does.
fn literal(
    declared: &DeclaredAtPath<'_>,
    used: &DefinitionUse,
    name: &str,
) -> Result<Option<String>, Diagnostic> {
    let mut applying = declared
        .fields
        .iter()
        .filter(|(_, conditions)| used.conditions.starts_with(conditions));
    applying
        .find(|(field, _)| literals::name(&field.label).as_deref() == Some(name))
        .map(|(field, _)| literals::text(&field.value))
        .transpose()
}

/// Adds a call unless `calls` already has the same selection, and returns its index. The key of a
/// module comes from the path of its first use, so `vpc: …` has the key of Terraform's `module
/// "vpc"`.
fn add_call(
    calls: &mut Vec<Call>,
    selection: ModuleSelection,
    path: &[String],
    span: Span,
) -> usize {
    if let Some(index) = calls.iter().position(|call| call.selection == selection) {
        return index;
    }

    let is_plain = |name: &&str| {
        name.chars()
            .all(|c| c.is_alphanumeric() || matches!(c, '_' | '-'))
    };
    let names: Vec<&str> = path
        .iter()
        .map(|label| label.trim_start_matches(['_', '#', '$']))
        .filter(is_plain)
        .collect();
    let name = Some(names.join("-"))
        .filter(|name| !name.is_empty())
        .unwrap_or_else(|| "module".to_owned());
    let key = if calls.iter().any(|call| call.key == name) {
        format!("{name}-{}", calls.len())
    } else {
        name
    };

    calls.push(Call {
        selection,
        key,
        span,
    });
    calls.len() - 1
}

impl Call {
    fn read(
        &self,
        reader: &mut Reader,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<Arc<Tree>, Vec<Diagnostic>> {
        let ModuleSelection {
            package,
            source,
            version,
        } = &self.selection;
        let source = source
            .clone()
            .or_else(|| registry_source(package))
            .ok_or_else(|| {
                let help = format!(
                    "import {MODULES}NAMESPACE/NAME/SYSTEM, or set $source next to #Module"
                );
                vec![
                    Diagnostic::error(
                        "specification.source",
                        format!("{package} does not name a module in a registry"),
                    )
                    .at(self.span, "")
                    .with_help(help),
                ]
            })?;
        reader.tree_reader(warnings).module(&Request {
            key: &self.key,
            source: &source,
            version: version.as_deref(),
            span: self.span,
        })
    }
}

/// The source that an import path stands for: `[HOST/]NAMESPACE/NAME/SYSTEM`, and a directory in
/// that module.
fn registry_source(package: &str) -> Option<String> {
    let segments: Vec<&str> = package.strip_prefix(MODULES)?.split('/').collect();
    let (address, directory) = segments.split_at_checked(if segments.first()?.contains('.') {
        4
    } else {
        3
    })?;
    Some(if directory.is_empty() {
        address.join("/")
    } else {
        format!("{}//{}", address.join("/"), directory.join("/"))
    })
}

/// Replaces `PACKAGE.#Module` at the given positions with `PACKAGE.#CallN.#Module`. It looks
/// wherever [`uses`] does.
fn redirect(file: &mut File, redirected: &HashMap<Span, usize>) {
    let mut open: Vec<&mut Expression> = values(&mut file.declarations);
    while let Some(expression) = open.pop() {
        match expression {
            Expression::Parenthesised(inner) => open.push(&mut inner.inner),
            Expression::Alias(alias) => open.push(&mut alias.value),
            Expression::Struct(inner) => open.extend(values(&mut inner.declarations)),
            Expression::Binary(binary) => open.extend([&mut binary.left, &mut binary.right]),
            Expression::Unary(unary) => open.push(&mut unary.operand),
            Expression::Postfix(postfix) => open.push(&mut postfix.operand),
            Expression::Call(call) => open.extend(&mut call.arguments),
            Expression::List(list) => open.extend(&mut list.elements),
            Expression::Comprehension(inner) => {
                open.push(&mut inner.value);
                open.extend(
                    inner
                        .fallback
                        .iter_mut()
                        .flat_map(|fallback| values(&mut fallback.body.declarations)),
                );
            }
            Expression::Selector(selector) => {
                if let Some(index) = redirected.get(&selector.span) {
                    selector.operand =
                        synthetic::select(selector.operand.clone(), &definition_holder(*index));
                }
            }
            _ => {}
        }
    }
}

/// The values of the fields, `let`s, embeddings and comprehensions among some declarations.
fn values(declarations: &mut [Declaration]) -> Vec<&mut Expression> {
    let mut found = Vec::new();
    for declaration in declarations {
        match declaration {
            Declaration::Field(field) => found.push(&mut field.value),
            Declaration::Let(binding) => found.push(&mut binding.value),
            Declaration::Embedding(embedding) => found.push(&mut embedding.value),
            Declaration::Comprehension(inner) => {
                found.push(&mut inner.value);
                found.extend(
                    inner
                        .fallback
                        .iter_mut()
                        .flat_map(|fallback| values(&mut fallback.body.declarations)),
                );
            }
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_path_is_a_source_in_a_registry() {
        for (path, expected) in [
            ("acme/vpc/aws", Some("acme/vpc/aws")),
            (
                "acme/vpc/aws/modules/endpoints",
                Some("acme/vpc/aws//modules/endpoints"),
            ),
            (
                "tf.example.com/acme/vpc/aws",
                Some("tf.example.com/acme/vpc/aws"),
            ),
            ("tf.example.com/acme/vpc", None),
            ("net", None),
        ] {
            assert_eq!(
                registry_source(&format!("{MODULES}{path}")).as_deref(),
                expected,
                "{path}"
            );
        }
    }
}
