//! Files with tests: their steps as data, and their expectations as CUE that is unified with what a
//! step found.
//!
//! | Question | Module |
//! |---|---|
//! | Which fields does a test have? | `schema.cue`, `mock.cue` |
//! | How do the results of steps become CUE? | `text` |
//! | When does a value match? | `matcher` |
//! | Why is `name: name` an error? | `self_reference` |

mod matcher;
mod self_reference;
#[cfg(test)]
mod tests;
mod text;

use std::path::Path as FilePath;
use std::sync::Arc;

use pravo_cue::Node;
use pravo_cue::session::{Limits, Want};
use pravo_diag::{Diagnostic, SourceMap, Span};
use pravo_model::specification::Output;
use pravo_model::{Name, Path, Value};

use self::matcher::Matcher;
pub use self::matcher::Mismatch;
use crate::Rejected;
use crate::evaluator::{NO_SPAN, RootEvaluator};
use crate::imports::{Imports, parse_generated, parse_generated_data};
use crate::load::{Package, Reader};
use crate::names::{qualified, suggestion};
use crate::nodes;
use crate::tree::{Data, Tree};

/// The import path of the package for tests.
pub const TEST: &str = "pravo.dev/test";
pub(crate) const TEST_TEXT: &str =
    concat!(include_str!("schema.cue"), "\n", include_str!("mock.cue"));

const CODE: &str = "test.file";
const TESTS: &str = "tests";

/// A file whose tests have been checked against `#Test`.
pub struct TestFile {
    package: Package,
    imported: Vec<Package>,
    sources: SourceMap,
    limits: Limits,
    /// The file's tests, in the order in which they are written.
    pub tests: Vec<WrittenTest>,
}

/// A test as it is written.
pub struct WrittenTest {
    /// Its label in `tests`.
    pub name: String,
    /// Its fields other than `steps`.
    pub fields: Value,
    /// Its position.
    pub span: Option<Span>,
    /// There is at least one.
    pub steps: Vec<WrittenStep>,
}

/// A step as it is written.
pub struct WrittenStep {
    /// Its fields other than `expect`.
    pub fields: Value,
    /// Its position.
    pub span: Option<Span>,
    /// The names of the fields of `expect`, if it has one.
    pub expected: Option<Vec<String>>,
}

/// What a step found.
pub struct StepResult {
    /// A struct with the fields of `#Expectation`.
    pub found: Output,
    /// The unknown values in it about which nothing may be expected, each with the reason.
    pub undecided: Vec<(Path, String)>,
    /// The places that hold a resource, each with the names of all its attributes.
    pub attributes: Vec<(Path, Vec<Name>)>,
}

/// An evaluation with the nodes of `text::EXPECTED` and `text::UNIFIED`.
struct Comparison {
    evaluator: RootEvaluator,
    found: Value,
    expected: Node,
    unified: Node,
}

impl TestFile {
    /// Reads a file and its imports.
    ///
    /// # Errors
    /// Fails if it is not valid CUE, has no tests, or has a test that does not fit `#Test`.
    pub fn load(mut reader: Reader, path: &FilePath, limits: Limits) -> Result<Self, Rejected> {
        let read = read(&mut reader, path);
        let sources = reader.sources().clone();
        let (package, imported) = read.map_err(|diagnostics| Rejected {
            diagnostics,
            sources: sources.clone(),
        })?;
        let mut file = Self {
            package,
            imported,
            sources,
            limits,
            tests: Vec::new(),
        };
        let mut sources = file.sources.clone();
        let tests = file
            .evaluator(&mut sources, None)
            .and_then(|mut evaluator| {
                let tests = tests(&mut evaluator)?;
                evaluator.check().map(|()| tests)
            });
        file.tests = tests.map_err(|diagnostics| Rejected {
            diagnostics,
            sources,
        })?;
        Ok(file)
    }

    /// The sources that positions refer to.
    pub fn sources(&self) -> &SourceMap {
        &self.sources
    }

    /// Whether a word occurs in the file or its imports. If not, no expectation can refer to a
    /// field of that name.
    pub fn mentions(&self, word: &str) -> bool {
        self.sources.iter().any(|(_, source)| {
            !source.path().starts_with("pravo.dev") && source.text().contains(word)
        })
    }

    /// Whether the step after `earlier` has an expectation, which a condition on their results may
    /// have produced.
    ///
    /// # Errors
    /// Fails if those results change any other field of the step.
    pub fn expects(&self, test: &WrittenTest, earlier: &[StepResult]) -> Result<bool, Rejected> {
        let Some(step) = test.steps.get(earlier.len()) else {
            return Ok(false);
        };
        if earlier.is_empty() || !self.mentions("result") {
            return Ok(step.expected.is_some());
        }
        let expects = || {
            let mut evaluator = self.evaluator(
                &mut self.sources.clone(),
                Some(text::next_step(&self.package.clause(), &test.name, earlier)),
            )?;
            // The cause is left out, because it could quote a sensitive value.
            match field(&mut evaluator, None, text::STEP)? {
                Some(node)
                    if data(&mut evaluator, node, "expect")
                        .is_ok_and(|fields| fields == step.fields) =>
                {
                    Ok(step.expected.is_some()
                        || evaluator.fields(node).any(|(name, _)| name == "expect"))
                }
                _ => {
                    let error =
                        Diagnostic::error(CODE, "only expect can depend on the result of a step")
                            .at_known(step.span);
                    Err(vec![
                        error.with_help("move the condition or the loop into expect"),
                    ])
                }
            }
        };
        expects().map_err(|diagnostics| Rejected {
            diagnostics,
            sources: self.sources.clone(),
        })
    }

    /// Compares the expectation of a step with its result. `earlier` has an entry for each step
    /// before it.
    ///
    /// # Errors
    /// Fails if the expectation is empty, or if its evaluation exceeds a limit.
    pub fn compare(
        &self,
        test: &WrittenTest,
        earlier: &[StepResult],
        result: &StepResult,
    ) -> Result<Vec<Mismatch>, Rejected> {
        let mut names = test
            .steps
            .get(earlier.len())
            .and_then(|step| step.expected.clone())
            .unwrap_or_default();
        let mut compare = || loop {
            let Comparison {
                mut evaluator,
                found,
                expected,
                unified,
            } = self.unify(test, earlier, result, &names)?;
            // A comprehension may have added fields, and their values may make another one add
            // more.
            let added: Vec<_> = evaluator
                .fields(unified)
                .map(|(name, _)| name)
                .filter(|name| !names.contains(name))
                .collect();
            if added.is_empty() {
                return Matcher::new(&mut evaluator, &self.sources, result)
                    .compare(&found, expected, unified);
            }
            names.extend(added);
        };
        // The generated source has sensitive values, so it is never handed out.
        compare().map_err(|diagnostics| Rejected {
            diagnostics,
            sources: self.sources.clone(),
        })
    }

    /// Unifies the expectation with only these fields of the result, because it may be closed.
    fn unify(
        &self,
        test: &WrittenTest,
        earlier: &[StepResult],
        result: &StepResult,
        names: &[String],
    ) -> Result<Comparison, Vec<Diagnostic>> {
        let found = Value::object(names.iter().filter_map(|name| {
            Some((
                name.as_str(),
                result.found.value.as_map()?.get(name.as_str())?.clone(),
            ))
        }));

        let text = text::comparison(&self.package.clause(), &test.name, earlier, &found);
        let mut evaluator = self.evaluator(&mut self.sources.clone(), Some(text))?;
        let [expected, unified] =
            [text::EXPECTED, text::UNIFIED].map(|name| field(&mut evaluator, None, name));
        let (expected, unified) = expected?.zip(unified?).ok_or_else(|| {
            vec![Diagnostic::error(
                CODE,
                "the expectation cannot be evaluated",
            )]
        })?;
        evaluator.evaluate([expected, unified], Want::Final)?;
        evaluator.check()?;

        if evaluator.fields(unified).next().is_none() {
            // The message of a conflict could quote a sensitive value.
            let detail = match evaluator.session.error(unified) {
                Some(error) if !nodes::is_final_error(&evaluator.session, unified) => {
                    error.summary.replace(text::UNIFIED, "expect")
                }
                _ => String::new(),
            };
            return Err(vec![
                Diagnostic::error(CODE, "expect has no fields, so it checks nothing")
                    .with_detail(detail),
            ]);
        }
        Ok(Comparison {
            evaluator,
            found,
            expected,
            unified,
        })
    }

    /// Compiles the test file, together with `generated` CUE that has the results of steps.
    fn evaluator(
        &self,
        sources: &mut SourceMap,
        generated: Option<String>,
    ) -> Result<RootEvaluator, Vec<Diagnostic>> {
        let mut package = self.package.clone();
        let results = generated
            .map(|text| parse_generated_data(sources, "pravo.dev/results", text))
            .transpose()?;
        let results = results.as_ref().and_then(|results| results.files.first());
        Arc::make_mut(&mut package.files).extend(results.cloned());
        let mut evaluator =
            RootEvaluator::new(&package, None, self.imported.clone(), sources, &self.limits)?;
        if let Some(results) = results {
            evaluator.session.check_given_data(results.span.file);
        }
        Ok(evaluator)
    }
}

/// Reads a test file and adds the schema of tests to it. Returns its package and its imports.
fn read(reader: &mut Reader, path: &FilePath) -> Result<(Package, Vec<Package>), Vec<Diagnostic>> {
    let mut package = reader.single(path)?;
    let errors: Vec<_> = package
        .files
        .iter()
        .flat_map(self_reference::errors)
        .collect();
    if !errors.is_empty() {
        return Err(errors);
    }
    let mut imports = Imports::read(reader, &package)?;
    imports.paths.entry(TEST.to_owned()).or_insert(NO_SPAN);
    let schema = parse_generated(
        reader.sources_mut(),
        "pravo.dev/tests",
        text::schema(&package.clause()),
    )?;
    Arc::make_mut(&mut package.files).extend(schema.files.iter().cloned());
    Ok((package, imports.with_builtins(reader.sources_mut())?))
}

/// Evaluates a struct, or the root, far enough to find a field.
fn field(
    evaluator: &mut RootEvaluator,
    parent: Option<Node>,
    name: &str,
) -> Result<Option<Node>, Vec<Diagnostic>> {
    let parent = parent.unwrap_or(evaluator.session.root());
    evaluator.evaluate([parent], Want::Value)?;
    evaluator.session.error(parent).map_or_else(
        || Ok(nodes::field(&evaluator.session, parent, name)),
        |error| Err(vec![error]),
    )
}

/// Reads all tests of a file. Fails if there are none, or if the file has another regular field at
/// the top level.
fn tests(evaluator: &mut RootEvaluator) -> Result<Vec<WrittenTest>, Vec<Diagnostic>> {
    let node = field(evaluator, None, TESTS)?;
    if let Some((name, other)) = evaluator
        .fields(evaluator.session.root())
        .find(|(name, _)| name != TESTS)
    {
        let help = Some(suggestion(&name, [TESTS]))
            .filter(|help| !help.is_empty())
            .unwrap_or_else(|| format!("to share a value, name it _{name}"));
        let error = Diagnostic::error(
            CODE,
            format!("a test file has no field {name}, only {TESTS}"),
        )
        .with_help(help);
        return Err(vec![error.at_known(evaluator.span(other))]);
    }

    let named = node
        .map(|node| members(evaluator, node))
        .transpose()?
        .unwrap_or_default();
    if named.is_empty() {
        return Err(vec![
            Diagnostic::error(CODE, "the file has no tests")
                .with_help("write them as tests: NAME: steps: […]"),
        ]);
    }
    named
        .into_iter()
        .map(|(name, node)| test(evaluator, name, node))
        .collect()
}

/// Evaluates a node far enough to list its regular fields, and fails if it is an error.
fn members(
    evaluator: &mut RootEvaluator,
    node: Node,
) -> Result<Vec<(String, Node)>, Vec<Diagnostic>> {
    evaluator.evaluate([node], Want::Value)?;
    evaluator.session.error(node).map_or_else(
        || Ok(evaluator.fields(node).collect()),
        |error| Err(vec![error]),
    )
}

/// Reads one test, which must have at least one step.
fn test(
    evaluator: &mut RootEvaluator,
    name: String,
    node: Node,
) -> Result<WrittenTest, Vec<Diagnostic>> {
    let fields = data(evaluator, node, "steps")?;
    let span = evaluator.span(node);
    let mut steps = Vec::new();
    if let Some(list) = field(evaluator, Some(node), "steps")? {
        members(evaluator, list)?;
        for step in nodes::members(&evaluator.session, list) {
            steps.push(self::step(evaluator, step)?);
        }
    }
    if steps.is_empty() {
        return Err(vec![
            Diagnostic::error(CODE, format!("the test {name:?} has no steps")).at_known(span),
        ]);
    }
    Ok(WrittenTest {
        name,
        fields,
        span,
        steps,
    })
}

/// Reads one step. Of its `expect`, only the names of the fields are read and checked.
fn step(evaluator: &mut RootEvaluator, node: Node) -> Result<WrittenStep, Vec<Diagnostic>> {
    let fields = data(evaluator, node, "expect")?;
    let span = nodes::field(&evaluator.session, node, "command")
        .and_then(|command| evaluator.written_conjunct(command))
        .or(evaluator.span(node));
    if !fields.attribute("result").is_null() {
        return Err(vec![
            Diagnostic::error(CODE, "only pravo sets the result of a step")
                .at_known(span)
                .with_help("did you mean \"expect\"?"),
        ]);
    }

    let expect = evaluator
        .fields(node)
        .find(|(name, _)| name == "expect")
        .map(|(_, expect)| expect);
    if let Some(expect) = expect {
        // Without the results of earlier steps, only the names of its fields can be checked.
        evaluator.evaluate([expect], Want::Final)?;
        let is_misspelt = |(name, _): &(String, Node)| !text::SECTIONS.contains(&name.as_str());
        if let Some((name, field)) = evaluator.fields(expect).find(is_misspelt) {
            let error = Diagnostic::error(CODE, format!("expect has no field {name}"))
                .at_known(evaluator.span(field));
            let near = Some(suggestion(&name, text::SECTIONS)).filter(|help| !help.is_empty());
            return Err(vec![error.with_help(near.unwrap_or_else(|| {
                format!("its fields are {}", text::SECTIONS.join(", "))
            }))]);
        }
    }
    Ok(WrittenStep {
        fields,
        span,
        expected: expect.map(|expect| evaluator.fields(expect).map(|(name, _)| name).collect()),
    })
}

/// The fields of a struct except one. They must be concrete.
fn data(evaluator: &mut RootEvaluator, node: Node, except: &str) -> Result<Value, Vec<Diagnostic>> {
    let mut fields = Vec::new();
    for (name, field) in members(evaluator, node)?
        .into_iter()
        .filter(|(name, _)| name != except)
    {
        evaluator.evaluate([field], Want::Final)?;
        let errors = evaluator.errors(field);
        if !errors.is_empty() {
            return Err(errors);
        }
        let tree = Tree::answered(&evaluator.session, field);
        if let Some((path, open)) =
            tree.find(|tree| tree.is_unknown() || matches!(tree.data, Data::Invalid(_)))
        {
            let summary = format!(
                "{} is not concrete",
                qualified(evaluator.session.path(field), &path)
            );
            return Err(vec![
                Diagnostic::error(CODE, summary).at_known(evaluator.value_span(open)),
            ]);
        }
        fields.push((name, tree.into_value()));
    }
    Ok(Value::object(fields))
}
