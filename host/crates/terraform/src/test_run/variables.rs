//! The variables of a run. Its own take precedence over those of its file, and those over the
//! operator's.
//!
//! They are evaluated once, before the plan, so that `timestamp()` and `uuid()` have values.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::eval::Evaluator;
use pravo_hcl::syntax::{Content, Expression};
use pravo_hcl::value::{Entries, Name, Value};

use super::TestRun;
use crate::config::test_file::{Run, TestFile, TestProvider};
use crate::config::{Module, Variable};
use crate::mount::label;

/// How many variables may be defined in terms of each other.
const MAX_DEPTH: usize = 64;

/// The values of variables, each with the place where it is written.
pub type Settings = BTreeMap<Name, (Value, Option<Span>)>;

/// Declares in the module the variables that only the test uses. Returns the variables that the run
/// has to supply.
pub(super) fn declare(
    module: &mut Module,
    file: &TestFile,
    run: &Run,
) -> Result<Vec<Name>, Diagnostic> {
    let mut read = BTreeMap::new();
    for assertion in &run.assertions {
        read.extend(names_in(&assertion.condition).chain(names_in(&assertion.message)));
    }
    for provider in module.providers.values() {
        add_names(&*provider.arguments.content(&|_| None)?, &mut read)?;
    }
    let needed: BTreeSet<_> = module
        .variables
        .keys()
        .chain(read.keys())
        .cloned()
        .collect();

    let written = file
        .variables
        .values()
        .chain(run.variables.values())
        .map(|one| &one.value);
    let others = written
        .chain(mock_values(file, run))
        .flat_map(|one| names_in(one));
    for (name, span) in read.clone().into_iter().chain(others) {
        let undeclared = || {
            // A variable that only other values are computed from defaults to null here. Whether it
            // has a value is found out when it is used.
            let default =
                (!read.contains_key(&name)).then(|| Value::null(pravo_hcl::types::Type::Dynamic));
            Variable::untyped(name.clone(), span, default).into()
        };
        let declared = file
            .declared
            .get(&name)
            .filter(|one| read.contains_key(&name) || one.default.is_some());
        let variable = declared.cloned().unwrap_or_else(undeclared);
        module.variables.entry(name).or_insert(variable);
    }
    Ok(needed.into_iter().collect())
}

/// The `defaults`, `values` and `outputs` that may apply to a run.
fn mock_values<'a>(
    file: &'a TestFile,
    run: &'a Run,
) -> impl Iterator<Item = &'a crate::config::Expr> {
    let mocks = file
        .providers
        .values()
        .filter_map(|provider| match provider {
            TestProvider::Mock(mock) => Some(mock),
            TestProvider::Real(_) => None,
        });
    let overrides = mocks.clone().flat_map(|mock| &mock.overrides);
    let overrides = overrides.chain(&file.overrides).chain(&run.overrides);
    overrides
        .map(|one| &one.values)
        .chain(mocks.flat_map(|mock| mock.defaults.values()))
        .filter_map(|values| values.object.as_ref())
}

fn names_in(expression: &Expression) -> impl Iterator<Item = (Name, Span)> {
    let references = expression.references().into_iter();
    references
        .filter(|reference| reference.root == "var")
        .filter_map(|reference| Some((label(reference.steps.first()?)?.into(), reference.span)))
}

fn add_names(content: &Content, names: &mut BTreeMap<Name, Span>) -> Result<(), Diagnostic> {
    names.extend(
        content
            .attributes
            .iter()
            .flat_map(|one| names_in(&one.value)),
    );
    let mut blocks = content.blocks.iter();
    blocks.try_for_each(|block| add_names(&*block.body.content(|_| None)?, names))
}

/// Where a variable is set, from the lowest precedence to the highest.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum VariableLevel {
    Operator,
    File,
    Run,
}

struct VariableResolver<'a> {
    test: &'a TestRun,
    given: &'a Settings,
    evaluator: &'a Evaluator<'a>,
    known: HashMap<(VariableLevel, Name), Value>,
    /// The variables that are being evaluated.
    open: Vec<(VariableLevel, Name)>,
}

impl TestRun {
    /// Whether the test gives a value to a variable.
    pub fn sets(&self, name: &Name) -> bool {
        self.block.variables.contains_key(name) || self.file.variables.contains_key(name)
    }

    /// Evaluates the variables of the module and the values of the mocks. `given` are the
    /// operator's variables.
    pub(crate) fn evaluate(
        &self,
        given: &Settings,
        evaluator: &Evaluator<'_>,
    ) -> Result<Settings, Diagnostic> {
        let mut resolver = VariableResolver {
            test: self,
            given,
            evaluator,
            known: HashMap::new(),
            open: Vec::new(),
        };
        let mut settings = Settings::new();
        for name in &self.needed {
            let found = resolver.first_of(
                [
                    VariableLevel::Run,
                    VariableLevel::File,
                    VariableLevel::Operator,
                ],
                name,
            )?;
            settings.extend(found.map(|setting| (name.clone(), setting)));
        }
        let values = mock_values(&self.file, &self.block).map(|one| {
            (
                one.site(),
                resolver.value(
                    one,
                    [
                        VariableLevel::Run,
                        VariableLevel::File,
                        VariableLevel::Operator,
                    ],
                ),
            )
        });
        let values = values.collect();
        self.progress().values = values;
        Ok(settings)
    }
}

impl VariableResolver<'_> {
    /// The value at the first of these levels that sets a variable. A definition that is being
    /// evaluated is passed over, so no variable is defined by itself.
    fn first_of(
        &mut self,
        levels: [VariableLevel; 3],
        name: &Name,
    ) -> Result<Option<(Value, Option<Span>)>, Diagnostic> {
        for level in levels {
            let key = (level, name.clone());
            let test = self.test;

            // `visible` are the levels that the definition's own references see, in order.
            let (written, visible) = match level {
                VariableLevel::Run => (
                    &test.block.variables,
                    [
                        VariableLevel::File,
                        VariableLevel::Operator,
                        VariableLevel::Run,
                    ],
                ),
                VariableLevel::File => (
                    &test.file.variables,
                    [
                        VariableLevel::File,
                        VariableLevel::Operator,
                        VariableLevel::Operator,
                    ],
                ),
                VariableLevel::Operator => {
                    let declared = test.file.declared.get(name);
                    let default =
                        declared.and_then(|one| Some((one.default.clone()?, Some(one.span))));
                    match self.given.get(name).cloned().or(default) {
                        Some(setting) => return Ok(Some(setting)),
                        None => continue,
                    }
                }
            };
            let Some(attribute) = written.get(name) else {
                continue;
            };
            if self.open.contains(&key) {
                continue;
            }

            let span = attribute.value.span;
            if self.open.len() >= MAX_DEPTH {
                let summary =
                    format!("more than {MAX_DEPTH} variables are defined in terms of each other");
                return Err(Diagnostic::error("terraform.limit", summary).at(span, ""));
            }
            if let Some(value) = self.known.get(&key) {
                return Ok(Some((value.clone(), Some(span))));
            }

            self.open.push(key.clone());
            let value = self.value(&attribute.value, visible);
            self.open.pop();
            let value = value?;
            self.known.insert(key, value.clone());
            return Ok(Some((value, Some(span))));
        }
        Ok(None)
    }

    fn value(
        &mut self,
        expression: &Expression,
        visible: [VariableLevel; 3],
    ) -> Result<Value, Diagnostic> {
        let mut variables = Entries::new();
        for (name, span) in names_in(expression) {
            let (value, _) = self.first_of(visible, &name)?.ok_or_else(|| {
                Diagnostic::error(
                    "terraform.variable",
                    format!("var.{name} has no value here"),
                )
                .at(span, "")
                .with_help(format!(
                    "set it in the file's `variables` block, or with -var {name}=VALUE"
                ))
            })?;
            variables.insert(name, value);
        }
        let scope = Entries::from([
            ("var".into(), Value::object(variables)),
            ("run".into(), self.test.earlier_outputs()),
        ]);
        self.evaluator.evaluate(expression, &scope)
    }
}
