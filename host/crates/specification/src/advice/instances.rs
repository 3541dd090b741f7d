//! Warnings about provider instances that do not reach a definition. Its `$aws: aws.#Provider` is
//! then an instance of its own, which takes its region and account from the environment.
//!
//! Only the syntax is read, so an instance counts as omitted only if no field could supply it.

use pravo_cue::syntax::ast::{Expression, Field, File};
use pravo_diag::{Diagnostic, SourceMap};

use super::outline::SourceIndex;
use super::positions::{ValuePosition, positions};
use super::syntax::{Node, conjuncts, is_definition, label, last_name, selector};
use super::warnings::MOST;
use crate::literals;
use crate::load::Package;

const CODE: &str = "specification.unconfigured";
const PROVIDER: &str = "#Provider";
const CONSEQUENCE: &str = "The definition gets a separate instance without your configuration, so \
                           its objects may be in another region or account.";

/// The most instances, and uses of definitions, whose references are followed.
const MOST_EXAMINED: usize = 200;

/// Warns about the uses of definitions in `root` that are not given a provider instance which the
/// root configures. `packages` are the root and its imports.
pub(crate) fn instance_warnings(
    root: &[File],
    packages: &[Package],
    sources: &SourceMap,
) -> Vec<Diagnostic> {
    let files: Vec<_> = packages
        .iter()
        .flat_map(|package| package.files.iter())
        .collect();
    let fields = || {
        files
            .iter()
            .flat_map(|file| Node::File(file).descendants())
            .filter_map(Node::field)
    };
    let parameters: Vec<&Field> = fields()
        .filter(|field| label(field).is_some_and(is_definition))
        .flat_map(|definition| conjuncts(&definition.value))
        .flat_map(|part| Node::Expression(part).fields())
        .filter(|field| provider(field).is_some())
        .collect();
    if parameters.is_empty() {
        return Vec::new();
    }

    let code = InstanceSearch {
        root,
        fields: positions(&files),
        parameters,
        outline: SourceIndex::new(sources),
    };
    code.omissions().into_iter().take(MOST).collect()
}

/// The `aws` in a field that is unified with `aws.#Provider`.
pub(super) fn provider(field: &Field) -> Option<&Expression> {
    conjuncts(&field.value)
        .into_iter()
        .filter_map(selector)
        .find_map(|(package, name)| (name == PROVIDER).then_some(package))
}

/// Whether an ordinary field is unified with a definition other than `#Provider`.
fn uses_definition(field: &Field) -> bool {
    !label(field).is_some_and(is_definition)
        && conjuncts(&field.value)
            .into_iter()
            .filter_map(last_name)
            .any(|name| is_definition(name) && name != PROVIDER)
}

/// The fields of a root and its imports, indexed for finding instances that are not passed on.
struct InstanceSearch<'a> {
    root: &'a [File],
    /// Each field, with the position of the struct that it is in.
    fields: Vec<(&'a Field, ValuePosition)>,
    /// The instances that definitions declare.
    parameters: Vec<&'a Field>,
    outline: SourceIndex<'a>,
}

impl<'a> InstanceSearch<'a> {
    fn fields_of_root(&self) -> impl Iterator<Item = &(&'a Field, ValuePosition)> {
        self.fields.iter().filter(|(field, _)| {
            self.root
                .iter()
                .any(|file| file.span.file == field.span.file)
        })
    }

    fn named(&self, name: &str) -> impl Iterator<Item = &(&'a Field, ValuePosition)> {
        self.fields.iter().filter(move |(field, _)| {
            literals::name(field.label.without_alias()).as_deref() == Some(name)
        })
    }

    fn is_parameter(&self, field: &Field) -> bool {
        self.parameters.iter().any(|one| one.span == field.span)
    }

    /// The import path of the provider package that `instance` is an instance of.
    fn package(&self, instance: &Field) -> Option<String> {
        self.outline.resolver().import_path(provider(instance)?)
    }

    /// Whether a declaration sets any of the provider's own attributes.
    fn configures(&self, instance: &Field) -> bool {
        let parts = self.outline.resolver().parts(&instance.value);
        parts
            .into_iter()
            .flat_map(|part| Node::Expression(part).walk(|node| node.field().is_none()))
            .filter_map(Node::field)
            .any(|field| literals::name(&field.label).is_none_or(|name| !name.starts_with('$')))
    }

    /// The root's instances that have a configuration, with their packages.
    fn configured(&self) -> Vec<(&'a Field, String)> {
        self.fields_of_root()
            .filter(|(field, _)| provider(field).is_some() && !self.is_parameter(field))
            .take(MOST_EXAMINED)
            .filter(|(field, position)| {
                self.configures(field)
                    || label(field).is_some_and(|name| {
                        self.named(name)
                            .any(|(other, at)| at == position && self.configures(other))
                    })
            })
            .filter_map(|(field, _)| Some((*field, self.package(field)?)))
            .collect()
    }

    /// Warns about each `site: #Site` that passes no instance, although the root configures the
    /// provider that `#Site` takes.
    fn omissions(&self) -> Vec<Diagnostic> {
        let configured = self.configured();
        let mut found = Vec::new();
        let users = self
            .fields_of_root()
            .filter(|(field, _)| !configured.is_empty() && uses_definition(field));

        for (user, outer) in users.take(MOST_EXAMINED) {
            let members = self.outline.resolver().members(&user.value);
            for parameter in &members {
                if let Some(name) = label(parameter)
                    && self.is_parameter(parameter)
                    && parameter.constraint.is_none()
                    && !members
                        .iter()
                        .any(|member| label(member) == Some(name) && self.configures(member))
                    && !self.may_be_supplied(name, &outer.below(user))
                    && self.is_transparent(&user.value)
                    && let Some(package) = self.package(parameter)
                    && let Some((instance, _)) = configured.iter().find(|(_, of)| *of == package)
                {
                    found.push(self.omission(name, user, instance));
                }
            }
        }
        found
    }

    /// Whether all operands are known. An index or a loop variable may bring any field along.
    fn is_transparent(&self, value: &Expression) -> bool {
        conjuncts(value).into_iter().all(|part| match part {
            Expression::Struct(_) => {
                let children = Node::Expression(part).children();
                children.iter().all(|child| child.expression().is_none())
            }
            _ => !self.outline.resolver().targets(part).is_empty(),
        })
    }

    /// Whether a field called `name` is declared somewhere that may be unified with the struct at
    /// `user`.
    fn may_be_supplied(&self, name: &str, user: &ValuePosition) -> bool {
        self.named(name)
            .any(|(field, at)| !self.is_parameter(field) && at.may_meet(user))
    }

    fn omission(&self, name: &str, user: &Field, instance: &Field) -> Diagnostic {
        let owner = self.outline.text(user.label.span());
        Diagnostic::warning(
            CODE,
            format!("{owner} is not given a provider instance for {name}"),
        )
        .at(user.label.span(), "")
        .at(
            instance.label.span(),
            "this instance is not passed on automatically",
        )
        .with_detail(CONSEQUENCE)
        .with_help(format!(
            "add \"{name}\": INSTANCE to {owner}; to keep a separate instance, add {name}: {{}}"
        ))
    }
}
