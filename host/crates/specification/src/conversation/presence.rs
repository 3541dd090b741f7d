//! Checks that a plan knows which resources exist. Otherwise it would delete a resource that is
//! hidden by an unknown or incomplete value.

mod names;
mod syntax;

use std::cell::OnceCell;
use std::sync::Arc;

use pravo_cue::Node;
use pravo_cue::session::OpenComprehension;
use pravo_diag::{Diagnostic, Span};
use pravo_model::specification::Demand;
use pravo_model::{Address, Segment};

use self::names::Names;
use self::syntax::Search;
use super::registry::Registry;
use crate::evaluator::RootEvaluator;
use crate::load::Package;
use crate::nodes::HostKind;

pub(super) struct PresenceCheck {
    packages: Arc<Vec<Package>>,
    names: OnceCell<Names>,
    undecided: Vec<Undecided>,
    incomplete: Vec<Node>,
}

/// Resources that may or may not exist. A targeted plan fails only if they are in its scope.
struct Undecided {
    /// The known prefixes of their addresses; `None` is the root.
    prefixes: Vec<Option<Address>>,
    error: Diagnostic,
}

impl PresenceCheck {
    pub(super) fn new(packages: Arc<Vec<Package>>) -> Self {
        Self {
            packages,
            names: OnceCell::new(),
            undecided: Vec::new(),
            incomplete: Vec::new(),
        }
    }

    fn search(&self) -> Search<'_> {
        Search::new(
            &self.packages,
            self.names.get_or_init(|| Names::of(&self.packages)),
        )
    }

    /// Returns the error for a comprehension or label in `node` that depends on an unknown value
    /// and may produce resources.
    pub(super) fn check_unknown(
        &mut self,
        evaluator: &RootEvaluator,
        demand: &Demand,
        node: Node,
        open: &OpenComprehension,
    ) -> Option<Diagnostic> {
        if !needs_presence(demand) {
            return None;
        }
        let names = self.search().resources_at(open.at)?;
        let parent = evaluator.address(node);
        let prefixes: Vec<Option<Address>> = names
            .iter()
            .map(|name| prefix(parent.as_ref(), name.as_deref()))
            .collect();
        let texts = names.iter().zip(&prefixes).map(|pair| match pair {
            (Some(_), Some(address)) => address.to_string(),
            (None, Some(group)) => format!("a resource in {group}"),
            (_, None) => "a resource".to_owned(),
        });
        let names = texts.collect::<Vec<_>>().join(", ");
        let summary = format!(
            "whether {names} exists must be known when planning, but it depends on {}",
            evaluator.describe_unknown(&open.asks)
        );
        let help = "use a value that is written in the specification, or first apply the resource \
                    that it depends on (--target)";
        let error = Diagnostic::error("specification.presence", summary)
            .with_path(names)
            .at(open.at, "")
            .with_help(help);
        if *demand == Demand::All {
            return Some(error);
        }
        self.undecided.push(Undecided { prefixes, error });
        None
    }

    /// Rejects an incomplete value that may hide resources.
    pub(super) fn check_incomplete(
        &mut self,
        evaluator: &RootEvaluator,
        demand: &Demand,
        node: Node,
    ) -> Result<(), Vec<Diagnostic>> {
        self.incomplete.push(node);
        if needs_presence(demand) {
            self.hides_no_resources(evaluator, node)
        } else {
            Ok(())
        }
    }

    /// The errors that [`PresenceCheck::check_incomplete`] would have reported in a plan.
    pub(super) fn incomplete_resources(&self, evaluator: &RootEvaluator) -> Vec<Diagnostic> {
        self.incomplete
            .iter()
            .filter_map(|node| self.hides_no_resources(evaluator, *node).err())
            .flatten()
            .collect()
    }

    /// An unresolved reference may point to a resource. It is allowed in hidden fields, which often
    /// serve as templates.
    fn hides_no_resources(
        &self,
        evaluator: &RootEvaluator,
        node: Node,
    ) -> Result<(), Vec<Diagnostic>> {
        let (search, errors) = (self.search(), evaluator.errors(node));
        let is_hidden = evaluator
            .address(node)
            .iter()
            .flat_map(Address::segments)
            .any(|segment| matches!(segment, Segment::Hidden(..)));
        let may_hide =
            |at: Span| search.resources_at(at).is_some() || !is_hidden && search.is_reference(at);
        let is_hosted = HostKind::of(&evaluator.session, node).is_some();
        if is_hosted
            || errors.iter().any(|error| {
                error
                    .labels
                    .first()
                    .is_none_or(|label| may_hide(label.span))
            })
        {
            Err(errors)
        } else {
            Ok(())
        }
    }

    /// The error for a group that may have more resources than a partial plan can see.
    pub(super) fn undecided_in(&self, group: &Address) -> Option<&Diagnostic> {
        let is_inside = |undecided: &&Undecided| {
            undecided
                .prefixes
                .iter()
                .flatten()
                .any(|prefix| group.contains(prefix))
        };
        Some(&self.undecided.iter().find(is_inside)?.error)
    }

    /// The errors for undecided resources in the scope of a targeted plan, once the walk is done.
    pub(super) fn undecided_targets(
        &self,
        demand: &Demand,
        registry: &Registry,
    ) -> Vec<Diagnostic> {
        let Demand::Part { targets, excludes } = demand else {
            return Vec::new();
        };
        let is_found = |target: &Address| {
            registry
                .resources()
                .iter()
                .any(|resource| target.contains(&resource.address))
        };
        let is_in_scope = |prefix: &Option<Address>| {
            let lies_in = |address: &Address| {
                prefix
                    .as_ref()
                    .is_some_and(|prefix| address.contains(prefix))
            };
            let may_hold = |target: &Address| {
                prefix.as_ref().is_none_or(|prefix| prefix.contains(target)) && !is_found(target)
            };
            !excludes.iter().any(lies_in)
                && (targets.is_empty()
                    || targets
                        .iter()
                        .any(|target| lies_in(target) || may_hold(target)))
        };
        self.undecided
            .iter()
            .filter(|undecided| undecided.prefixes.iter().any(is_in_scope))
            .map(|undecided| undecided.error.clone())
            .collect()
    }
}

fn needs_presence(demand: &Demand) -> bool {
    matches!(demand, Demand::All | Demand::Part { .. })
}

/// The address of a field or, if its name is computed, that of its parent.
fn prefix(parent: Option<&Address>, name: Option<&str>) -> Option<Address> {
    let Some(name) = name else {
        return parent.cloned();
    };
    let mut segments = parent.map(Address::segments).unwrap_or_default();
    segments.push(if name.starts_with('_') {
        Segment::Hidden(name.to_owned(), None)
    } else {
        Segment::Field(name.to_owned())
    });
    Address::from_segments(&segments).ok()
}
