//! Finds Terraform's address of a record without evaluating any code.
//!
//! `a.b` is `module.a["b"]` or `module.a.module.b`, whose *patterns* are `a.*` and `a.b`. The state
//! remembers the patterns that its project has had, because records can outlive their module.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_engine::Failure;
use pravo_model::specification::Kind;
use pravo_model::state::{AnnotationKey, StateError, StateView};
use pravo_model::{Address, Segment};
use pravo_terraform::address::{InstancePath, Key, ModulePath};
use pravo_terraform::config::Repetition;
use pravo_terraform::memory::Remembered;
use pravo_terraform::tree::Tree;

use super::address::{self, AddressReading};

const ANY_KEY: &str = "*";

/// Converts the addresses in one state.
pub struct Spelling {
    tree: Arc<Tree>,
    remembered: BTreeSet<String>,
}

impl Spelling {
    /// The project whose addresses this translates.
    pub fn project(&self) -> &Arc<Tree> {
        &self.tree
    }

    /// Prepares to translate the addresses of a project and of its state.
    pub fn new(tree: Arc<Tree>, state: &dyn StateView) -> Result<Self, StateError> {
        let memory: Option<Remembered> = AnnotationKey::EvaluationMemory.read_json(state)?;
        Ok(Self {
            tree,
            remembered: memory.unwrap_or_default().modules,
        })
    }

    /// For a project whose state is not at hand.
    pub fn without_state(tree: Arc<Tree>) -> Self {
        Self {
            tree,
            remembered: BTreeSet::new(),
        }
    }

    /// The instance of a block in the project that has this address, whatever its type.
    ///
    /// An address ends with `TYPE.NAME` or `TYPE.NAME.KEY`, so the type is the second or the third
    /// segment from the end. Both are tried with each kind of block.
    pub fn of_declared(&self, address: &Address) -> Option<InstancePath> {
        let segments = address.segments();
        let types = segments
            .iter()
            .rev()
            .skip(1)
            .take(2)
            .filter_map(address::field);
        let kinds = |name| [Kind::Resource, Kind::Data, Kind::Ephemeral].map(|kind| (kind, name));
        let readings = types
            .flat_map(kinds)
            .flat_map(|(kind, name)| address::readings(&segments, kind, name));
        readings
            .filter_map(|reading| self.declared(&reading))
            .find(|path| self.has_fitting_key(path))
    }

    /// Whether the key in `path` fits the block's `count` or `for_each`. That tells the attribute
    /// `aws_vpc.main.id` from the instance `aws_vpc.main["id"]`.
    fn has_fitting_key(&self, path: &InstancePath) -> bool {
        let mut calls = path.module.0.iter();
        let tree = calls.try_fold(&self.tree, |tree, (name, _)| tree.children.get(name));
        let block = tree.and_then(|tree| tree.module.resources.get(&path.resource));
        matches!(
            (block.map(|block| &block.repetition), &path.key),
            (Some(_), None)
                | (Some(Repetition::Count(_)), Some(Key::Index(_)))
                | (Some(Repetition::ForEach(_)), Some(Key::Name(_)))
        )
    }

    /// Terraform's address for a record. The project's blocks are tried first, and then the modules
    /// that it had earlier. Fails unless there is exactly one possibility.
    pub fn of(
        &self,
        address: &Address,
        kind: Kind,
        type_name: &str,
    ) -> Result<InstancePath, Failure> {
        let segments = address.segments();
        let readings = address::readings(&segments, kind, type_name);
        let mut paths: Vec<_> = readings
            .iter()
            .filter_map(|one| self.declared(one))
            .collect();
        if paths.is_empty() {
            paths.extend(readings.iter().flat_map(|one| self.former(one)));
        }
        let [path] = paths.try_into().map_err(|_| uncertain(address))?;
        Ok(path)
    }

    /// Whether a block of the project has this address.
    pub fn is_declared(&self, address: &Address, kind: Kind, type_name: &str) -> bool {
        let segments = address.segments();
        let readings = address::readings(&segments, kind, type_name);
        readings.iter().any(|one| self.declared(one).is_some())
    }

    /// The path of a reading whose block is in the project.
    fn declared(&self, reading: &AddressReading<'_>) -> Option<InstancePath> {
        let mut tree = &self.tree;
        let mut module = ModulePath::default();
        let mut segments = reading.modules.iter();
        while let Some(segment) = segments.next() {
            let call = tree.module.calls.get(address::field(segment)?)?;
            let key = match call.repetition {
                Repetition::Single | Repetition::Enabled(_) => None,
                Repetition::Count(_) | Repetition::ForEach(_) => address::key(segments.next()?),
            };
            module.0.push((call.name.clone(), key));
            tree = tree.children.get(&call.name)?;
        }
        let is_declared = tree.module.resources.contains_key(&reading.resource);
        is_declared.then(|| reading.in_module(module))
    }

    /// The paths that a reading may have had in earlier versions of the project.
    fn former(&self, reading: &AddressReading<'_>) -> Vec<InstancePath> {
        let patterns = self.remembered.iter();
        let mut modules: Vec<_> = patterns
            .filter_map(|one| matched(one, reading.modules))
            .collect();
        if modules.is_empty() {
            modules.extend(address::module_path(reading.modules, &self.tree));
        }
        modules
            .into_iter()
            .map(|module| reading.in_module(module))
            .collect()
    }
}

fn uncertain(address: &Address) -> Failure {
    let error = Diagnostic::error(
        "tfstate.address",
        format!("no .tf file declares {address}, and its address in Terraform is not certain"),
    );
    Failure::of(error.with_help(message!(
        "if it is declared in CUE, move it to a .tf file; if its block was removed, apply that \
         with {} first",
        Subcommand::Apply
    )))
}

/// The instance of a module that the segments name, if they fit the pattern.
///
/// A pattern has the names of the module calls, with `*` after each call that has string keys.
/// Numeric indexes do not appear in it, so an index segment consumes no part of the pattern. A call
/// can have only one key.
fn matched(pattern: &str, segments: &[Segment]) -> Option<ModulePath> {
    let mut path = ModulePath::default();
    let mut parts = pattern.split('.');
    for segment in segments {
        if let Segment::Field(name) = segment {
            match parts.next()? {
                ANY_KEY => {}
                part if part == name.as_str() => {
                    path.0.push((part.into(), None));
                    continue;
                }
                _ => return None,
            }
        }
        let (_, key) = path.0.last_mut().filter(|(_, key)| key.is_none())?;
        *key = address::key(segment);
    }
    parts.next().is_none().then_some(path)
}

/// The pattern of an instance of a module.
pub(crate) fn pattern(module: &ModulePath) -> String {
    let parts = module.0.iter().map(|(name, key)| match key {
        Some(Key::Name(_)) => format!("{name}.{ANY_KEY}"),
        _ => name.to_string(),
    });
    parts.collect::<Vec<_>>().join(".")
}

/// The patterns of all modules that a project calls, directly or not.
pub fn module_patterns(project: &Tree) -> Vec<String> {
    let mut patterns = Vec::new();
    let mut pending = vec![(ModulePath::default(), project)];
    while let Some((path, tree)) = pending.pop() {
        let calls = tree.module.calls.values();
        for (call, child) in calls.filter_map(|call| Some((call, tree.children.get(&call.name)?))) {
            let has_keys = matches!(call.repetition, Repetition::ForEach(_));
            let mut path = path.clone();
            path.0.push((
                call.name.clone(),
                has_keys.then(|| Key::Name(ANY_KEY.into())),
            ));
            patterns.push(pattern(&path));
            pending.push((path, &**child));
        }
    }
    patterns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_patterns_of_format_1_tell_keys_from_calls() {
        let fixture =
            include_str!("../../../../../tests/fixtures/format-1-modules.evaluation-memory");
        let remembered: Remembered = serde_json::from_str(fixture).unwrap();
        assert_eq!(
            serde_json::to_string(&remembered).unwrap(),
            fixture.trim_end()
        );
        for text in [
            r#"module.a["b"]"#,
            r#"module.a["*"].module.c"#,
            "module.b[1].module.c",
        ] {
            let path: ModulePath = text.parse().unwrap();
            let (patterns, segments) = (remembered.modules.iter(), path.segments(None));
            assert!(remembered.modules.contains(&pattern(&path)));
            assert_eq!(
                Vec::from_iter(patterns.filter_map(|one| matched(one, &segments))),
                [path]
            );
        }
    }
}
