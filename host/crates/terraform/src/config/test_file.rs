//! The blocks of a `.tftest.hcl` file, and of the `.tfmock.hcl` files that it refers to.

use std::collections::BTreeMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::syntax::{Attribute, Body, Expression};
use pravo_hcl::value::Name;
use pravo_model::specification::Kind;

use super::blocks::{BlockFields, BlockSchema, Decoded, MergedBlock, duplicate, invalid};
use super::calls::passed_providers;
use super::providers::declared_name;
use super::traversal::{Traversal, TraversalStep, list};
use super::{
    AddressPart, Condition, Constants, Expr, Module, Provider, ProviderName, Variable, values,
};
use crate::address::{InstancePath, ModulePath, ResourceName, Target};

const FILE: BlockSchema = BlockSchema {
    what: "a test file",
    attributes: &[],
    blocks: &[
        ("test", 0),
        ("run", 1),
        ("variable", 1),
        ("variables", 0),
        ("provider", 1),
        ("mock_provider", 1),
        ("override_resource", 0),
        ("override_data", 0),
        ("override_module", 0),
    ],
};
const TEST: BlockSchema = BlockSchema {
    what: "a `test` block",
    attributes: &["parallel"],
    blocks: &[],
};
const RUN: BlockSchema = BlockSchema {
    what: "a `run` block",
    attributes: &[
        "command",
        "providers",
        "expect_failures",
        "state_key",
        "parallel",
    ],
    blocks: &[
        ("plan_options", 0),
        ("variables", 0),
        ("module", 0),
        ("assert", 0),
        ("override_resource", 0),
        ("override_data", 0),
        ("override_module", 0),
    ],
};
const PLAN_OPTIONS: BlockSchema = BlockSchema {
    what: "a `plan_options` block",
    attributes: &["mode", "refresh", "replace", "target"],
    blocks: &[],
};
const MODULE: BlockSchema = BlockSchema {
    what: "the `module` block of a run",
    attributes: &["source", "version"],
    blocks: &[],
};
const MOCK_BLOCKS: &[(&str, usize)] = &[
    ("mock_resource", 1),
    ("mock_data", 1),
    ("override_resource", 0),
    ("override_data", 0),
];
const MOCK_PROVIDER: BlockSchema = BlockSchema {
    what: "a `mock_provider` block",
    attributes: &["alias", "source", "override_during"],
    blocks: MOCK_BLOCKS,
};
const MOCK_FILE: BlockSchema = BlockSchema {
    what: "a mock file",
    attributes: &["override_during"],
    blocks: MOCK_BLOCKS,
};
const MOCK_TYPE: BlockSchema = BlockSchema {
    what: "the mock of a type",
    attributes: &["defaults", "override_during"],
    blocks: &[],
};
const OVERRIDE: BlockSchema = BlockSchema {
    what: "an override",
    attributes: &["target", "values", "override_during"],
    blocks: &[],
};
const OVERRIDE_MODULE: BlockSchema = BlockSchema {
    what: "an `override_module` block",
    attributes: &["target", "outputs", "override_during"],
    blocks: &[],
};

#[derive(Debug)]
pub struct TestFile {
    pub runs: Vec<Run>,
    pub(crate) variables: BTreeMap<Name, Attribute>,
    /// Its `variable` blocks.
    pub(crate) declared: BTreeMap<Name, Arc<Variable>>,
    pub(crate) providers: BTreeMap<ProviderName, TestProvider>,
    pub(crate) overrides: Vec<Override>,
}

#[derive(Debug)]
pub struct Run {
    pub name: Name,
    pub span: Span,
    pub applies: bool,
    pub refreshes: bool,
    pub targets: Vec<Target>,
    pub replaced: Vec<Target>,
    pub state_key: Option<String>,
    /// What it runs instead of the project.
    pub module: Option<HelperModule>,
    pub expected_failures: Vec<ExpectedFailure>,
    pub assertions: Vec<Condition>,
    pub(crate) variables: BTreeMap<Name, Attribute>,
    /// From the name in the module to that in the test file. Without it, all keep their names.
    pub(crate) providers: Option<BTreeMap<ProviderName, ProviderName>>,
    pub(crate) overrides: Vec<Override>,
}

#[derive(Debug)]
pub struct HelperModule {
    pub source: String,
    pub version: Option<String>,
    pub span: Span,
}

/// An entry of `expect_failures`.
#[derive(Debug)]
pub struct ExpectedFailure {
    pub(crate) subject: Checkable,
    pub span: Span,
}

/// What can have conditions.
#[derive(Debug)]
pub(crate) enum Checkable {
    Variable(Name),
    Output(Name),
    Check(Name),
    Resource(ResourceName),
}

#[derive(Debug)]
pub(crate) enum TestProvider {
    Real(Arc<Provider>),
    Mock(MockProvider),
}

#[derive(Debug)]
pub(crate) struct MockProvider {
    pub(crate) span: Span,
    /// A directory of mock files.
    pub(crate) source: Option<(String, Span)>,
    pub(crate) is_known_in_plan: Option<bool>,
    pub(crate) defaults: BTreeMap<(Kind, Name), MockValues>,
    pub(crate) overrides: Vec<Override>,
}

#[derive(Debug)]
pub(crate) struct Override {
    pub(crate) target: Target,
    pub(crate) values: MockValues,
}

/// The computed attributes of an object, or the outputs of a module.
#[derive(Debug)]
pub(crate) struct MockValues {
    pub(crate) object: Option<Expr>,
    /// `override_during`
    pub(crate) is_known_in_plan: Option<bool>,
}

impl TestFile {
    pub(crate) fn decode(body: &Body, span: Span) -> Decoded<Self> {
        let fields = whole(body, span).fields(&FILE)?;
        let constants = Constants::default();

        // The `test` block is only checked. Its `parallel` has no effect.
        fields
            .block("test")?
            .map(|test| test.fields(&TEST))
            .transpose()?;

        let mut file = Self {
            runs: Vec::new(),
            variables: variables(&fields)?,
            declared: BTreeMap::new(),
            providers: BTreeMap::new(),
            overrides: overrides(&fields)?,
        };

        for block in fields.blocks("variable") {
            let variable = values::variable(&block, &constants)?;
            if let Some(first) = file.declared.insert(block.name(0)?, variable.into()) {
                return Err(duplicate(
                    format_args!("var.{}", first.name),
                    block.span,
                    first.span,
                ));
            }
        }

        for block in fields.blocks("provider") {
            let mut module = Module::default();
            module.add_provider(&block, &constants)?;
            for (name, provider) in module.providers {
                file.add_provider(name, TestProvider::Real(provider))?;
            }
        }
        for block in fields.blocks("mock_provider") {
            let mock = MockProvider::decode(&block.fields(&MOCK_PROVIDER)?, &constants)?;
            file.add_provider(declared_name(&block, &constants)?, TestProvider::Mock(mock))?;
        }

        for block in fields.blocks("run") {
            let run = Run::decode(&block, &constants)?;
            if let Some(first) = file.runs.iter().find(|first| first.name == run.name) {
                return Err(duplicate(
                    format_args!("the run {}", run.name),
                    run.span,
                    first.span,
                ));
            }
            let mut passed = run.providers.iter().flat_map(BTreeMap::values);
            if let Some(name) = passed.find(|name| !file.providers.contains_key(name)) {
                return Err(
                    invalid(run.span, format!("this file has no provider {name}"))
                        .with_help("add a `provider` or `mock_provider` block for it"),
                );
            }
            file.runs.push(run);
        }
        Ok(file)
    }

    fn add_provider(&mut self, name: ProviderName, provider: TestProvider) -> Decoded<()> {
        let span = provider.span();
        match self.providers.insert(name.clone(), provider) {
            Some(first) => Err(duplicate(
                format_args!("the provider {name}"),
                span,
                first.span(),
            )),
            None => Ok(()),
        }
    }
}

impl TestProvider {
    pub(crate) fn span(&self) -> Span {
        match self {
            Self::Real(provider) => provider.span,
            Self::Mock(mock) => mock.span,
        }
    }
}

impl MockProvider {
    fn decode(fields: &BlockFields, constants: &Constants) -> Decoded<Self> {
        let mut defaults = BTreeMap::new();
        for (kind, block_kind) in [(Kind::Resource, "mock_resource"), (Kind::Data, "mock_data")] {
            for block in fields.blocks(block_kind) {
                let values = MockValues::decode(&block.fields(&MOCK_TYPE)?, "defaults")?;
                if defaults.insert((kind, block.name(0)?), values).is_some() {
                    return Err(invalid(block.span, "this type is mocked twice"));
                }
            }
        }
        let source = fields
            .get("source")
            .map(|source| Decoded::Ok((constants.string(source)?, source.span)));
        Ok(Self {
            span: fields.span,
            source: source.transpose()?,
            is_known_in_plan: is_known_in_plan(fields)?,
            defaults,
            overrides: overrides(fields)?,
        })
    }

    /// Adds a mock file. What the block itself says takes precedence.
    pub(crate) fn add_file(&mut self, body: &Body) -> Decoded<()> {
        let file = Self::decode(
            &whole(body, self.span).fields(&MOCK_FILE)?,
            &Constants::default(),
        )?;
        for (name, values) in file.defaults {
            self.defaults.entry(name).or_insert(values);
        }
        self.overrides.extend(file.overrides);
        self.is_known_in_plan = self.is_known_in_plan.or(file.is_known_in_plan);
        Ok(())
    }
}

impl MockValues {
    fn decode(fields: &BlockFields, name: &str) -> Decoded<Self> {
        Ok(Self {
            object: fields.get(name).cloned(),
            is_known_in_plan: is_known_in_plan(fields)?,
        })
    }
}

impl Run {
    fn decode(block: &MergedBlock, constants: &Constants) -> Decoded<Self> {
        let fields = block.fields(&RUN)?;
        let options = match fields.block("plan_options")? {
            Some(options) => options.fields(&PLAN_OPTIONS)?,
            None => MergedBlock {
                bodies: Vec::new(),
                ..block.clone()
            }
            .fields(&PLAN_OPTIONS)?,
        };
        if keyword(&options, "mode", ["normal", "refresh-only"])? == Some("refresh-only") {
            let error = Diagnostic::error(
                codes::TERRAFORM_UNSUPPORTED,
                "a run with `mode = refresh-only` is not supported",
            )
            .at(options.span, "");
            return Err(error.with_help("a normal plan refreshes too"));
        }

        let module = |block: MergedBlock| {
            let fields = block.fields(&MODULE)?;
            let source = fields.required("source")?;
            Decoded::Ok(HelperModule {
                source: constants.string(source)?,
                version: constants.text(&fields, "version")?,
                span: source.span,
            })
        };

        Ok(Self {
            name: block.name(0)?,
            span: block.span,
            applies: keyword(&fields, "command", ["apply", "plan"])? != Some("plan"),
            refreshes: constants.flag(&options, "refresh", true)?,
            targets: entries(&options, "target", target)?,
            replaced: entries(&options, "replace", target)?,
            state_key: constants.text(&fields, "state_key")?,
            module: fields.block("module")?.map(module).transpose()?,
            expected_failures: entries(&fields, "expect_failures", expected_failure)?,
            assertions: values::conditions(&fields, "assert")?,
            variables: variables(&fields)?,
            providers: fields
                .get("providers")
                .map(|written| passed_providers(written))
                .transpose()?,
            overrides: overrides(&fields)?,
        })
    }
}

/// A file as if it were a block.
fn whole(body: &Body, span: Span) -> MergedBlock {
    MergedBlock {
        span,
        labels: Vec::new(),
        bodies: vec![body.clone()],
    }
}

fn variables(fields: &BlockFields) -> Decoded<BTreeMap<Name, Attribute>> {
    let mut variables = BTreeMap::new();
    for body in fields
        .block("variables")?
        .iter()
        .flat_map(|block| &block.bodies)
    {
        variables.extend(
            body.attributes()?
                .into_iter()
                .map(|one| (one.name.text.clone(), one)),
        );
    }
    Ok(variables)
}

/// Decodes an optional argument that is one of two `allowed` words, written without quotes.
fn keyword(
    fields: &BlockFields,
    name: &str,
    allowed: [&'static str; 2],
) -> Decoded<Option<&'static str>> {
    let Some(written) = fields.get(name) else {
        return Ok(None);
    };
    let found = allowed
        .into_iter()
        .find(|word| written.as_keyword() == Some(word));
    let [one, other] = allowed;
    found.map(Some).ok_or_else(|| {
        invalid(
            written.span,
            format!("`{name}` must be {one} or {other}, without quotes"),
        )
    })
}

fn is_known_in_plan(fields: &BlockFields) -> Decoded<Option<bool>> {
    Ok(keyword(fields, "override_during", ["plan", "apply"])?.map(|word| word == "plan"))
}

fn entries<T>(
    fields: &BlockFields,
    name: &str,
    decode: fn(&Expression) -> Decoded<T>,
) -> Decoded<Vec<T>> {
    match fields.get(name) {
        Some(written) => list(written, name)?.iter().map(decode).collect(),
        None => Ok(Vec::new()),
    }
}

/// Decodes the `override_resource`, `override_data` and `override_module` blocks among `fields`.
fn overrides(fields: &BlockFields) -> Decoded<Vec<Override>> {
    let mut overrides: Vec<Override> = Vec::new();
    for (name, kind, what) in [
        ("override_resource", Some(Kind::Resource), "a resource"),
        ("override_data", Some(Kind::Data), "a data source"),
        ("override_module", None, "a module"),
    ] {
        let (schema, values) = match kind {
            Some(_) => (&OVERRIDE, "values"),
            None => (&OVERRIDE_MODULE, "outputs"),
        };
        for block in fields.blocks(name) {
            let fields = block.fields(schema)?;
            let written = fields.required("target")?;
            let target = target(written)?;
            let found = match &target {
                Target::Resource(instance) => Some(instance.resource.kind),
                Target::Module(_) => None,
            };
            if found != kind {
                return Err(invalid(
                    written.span,
                    format!("the target of `{name}` must be {what}"),
                ));
            }
            if overrides.iter().any(|other| other.target == target) {
                return Err(invalid(written.span, "this target is overridden twice"));
            }
            overrides.push(Override {
                target,
                values: MockValues::decode(&fields, values)?,
            });
        }
    }
    Ok(overrides)
}

fn target(written: &Expression) -> Decoded<Target> {
    let traversal = Traversal::constant(written);
    let Some((parts, [])) = traversal.as_ref().and_then(Traversal::address) else {
        return Err(invalid(
            written.span,
            "this must be the address of a resource or a module",
        ));
    };
    let mut module = ModulePath::default();
    for (part, key) in parts {
        match part {
            AddressPart::Call(name) => module.0.push((name, key)),
            AddressPart::Resource(resource) => {
                return Ok(Target::Resource(InstancePath {
                    module,
                    resource,
                    key,
                }));
            }
        }
    }
    Ok(Target::Module(module))
}

/// Decodes an entry of `expect_failures`.
fn expected_failure(written: &Expression) -> Decoded<ExpectedFailure> {
    let traversal = Traversal::constant(written);
    let resource = |kind, type_name: &Name, name: &Name| {
        Checkable::Resource(ResourceName {
            kind,
            type_name: type_name.clone(),
            name: name.clone(),
        })
    };

    let subject = match traversal.as_ref().map(|traversal| &traversal.steps[..]) {
        Some([TraversalStep::Name(root), TraversalStep::Name(name), ..]) if &**root == "var" => {
            Checkable::Variable(name.clone())
        }
        Some([TraversalStep::Name(root), TraversalStep::Name(name), ..]) if &**root == "output" => {
            Checkable::Output(name.clone())
        }
        Some([TraversalStep::Name(root), TraversalStep::Name(name), ..]) if &**root == "check" => {
            Checkable::Check(name.clone())
        }
        // As in Terraform, an attribute stands for what it belongs to.
        Some(
            [
                TraversalStep::Name(root),
                TraversalStep::Name(type_name),
                TraversalStep::Name(name),
                _,
                ..,
            ],
        ) if &**root == "data" => resource(Kind::Data, type_name, name),
        Some(
            [
                TraversalStep::Name(type_name),
                TraversalStep::Name(name),
                _,
                ..,
            ],
        ) if !["data", "ephemeral", "module", "resource"].contains(&&**type_name) => {
            resource(Kind::Resource, type_name, name)
        }
        _ => match target(written) {
            Ok(Target::Resource(instance)) if instance.module.0.is_empty() => {
                Checkable::Resource(instance.resource)
            }
            _ => {
                let what =
                    "a variable, output, check, resource or data source of the tested module";
                return Err(invalid(
                    written.span,
                    format!("`expect_failures` can name only {what}"),
                ));
            }
        },
    };
    Ok(ExpectedFailure {
        subject,
        span: written.span,
    })
}
