//! Provider instances: their package, their configuration and their `$allow`.

use pravo_cue::session::{Session, Want};
use pravo_cue::{Map, Node, Set};
use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_model::Type;
use pravo_model::front_end::Event;
use pravo_model::provider::ProviderBinding;
use pravo_model::schema::{AttributeKind, ProviderSchema};
use pravo_model::setting_origins::SettingDependencies;
use pravo_model::specification::{Demand, Instance, InstanceId};

use super::attributes::ConfiguredAttributes;
use super::context::Context;
use super::parked::ParkedItems;
use super::passed_instances::{is_unchanged, sources};
use super::presence::unknown_presence;
use super::registry::{MAXIMUM_ALIASES, RegisteredInstance, Registry};
use super::scan::{ValueScan, schema_paths};
use super::setting_dependencies::setting_dependencies;
use crate::Conventions;
use crate::evaluator::{NO_SPAN, RootEvaluator};
use crate::gateway::{Gateway, Grant};
use crate::meta::MetaReader;
use crate::nodes::Readiness;
use crate::requirements::{PROVIDERS, ProviderRequirement, Requirements};
use crate::schema::typing;
use crate::tree::{Data, Field, Tree};

/// The provider instances that have not been emitted yet.
#[derive(Default)]
pub(super) struct InstanceQueue {
    /// How many of the registered instances have been queued.
    seen: u32,
    waiting: ParkedItems<InstanceId>,
    /// The instances that have been read, or are being read.
    started: Set<InstanceId>,
    emitted: Map<InstanceId, Instance>,
}

impl InstanceQueue {
    /// Emits the instances whose configuration has been evaluated. Returns whether any were
    /// emitted.
    pub(super) fn emit(&mut self, cx: &mut Context, requirements: &Requirements) -> bool {
        let new = self.seen..cx.registry.instance_count();
        self.seen = new.end;
        let mut progressed = false;
        let mut woken = self.waiting.wake(&cx.evaluator.session);
        woken.sort_unstable_by_key(|id| id.0);
        for id in woken.into_iter().chain(new.map(InstanceId)) {
            let node = cx.registry.instance(id).node;
            match Readiness::of(&cx.evaluator.session, node) {
                Readiness::Waiting(questions) => self.waiting.park(id, &questions),
                Readiness::Failed { .. } => cx.errors.extend(cx.evaluator.errors(node)),
                Readiness::Ready => {
                    progressed = true;
                    self.emit_ready(cx, id, requirements, 0);
                }
            }
        }
        progressed
    }

    /// Emits an evaluated instance. The instances that were passed to its field are emitted first,
    /// because it may turn out to be an unchanged copy of one of them.
    ///
    /// `depth` counts the passed instances that have been followed, and is 0 in the outermost call.
    /// Each instance is attempted only once, which also ends cycles among them.
    fn emit_ready(
        &mut self,
        cx: &mut Context,
        id: InstanceId,
        requirements: &Requirements,
        depth: u32,
    ) {
        if !self.started.insert(id) {
            return;
        }
        let sources = sources(cx, id);
        if depth < MAXIMUM_ALIASES {
            for &source in &sources {
                let node = cx.registry.instance(source).node;
                if matches!(Readiness::of(&cx.evaluator.session, node), Readiness::Ready) {
                    self.emit_ready(cx, source, requirements, depth + 1);
                    // The copy would repeat its errors.
                    if !self.emitted.contains_key(&source) && !cx.errors.is_empty() {
                        return;
                    }
                }
            }
        }

        let Some(mut instance) = read(cx, id, requirements) else {
            return;
        };
        let original = sources
            .iter()
            .filter_map(|source| self.emitted.get(source))
            .find(|source| is_unchanged(&instance, source))
            .map(|source| cx.registry.original_instance(source.id));
        cx.registry
            .emit_instance(id, instance.dependencies.clone(), original);
        instance.copy_of = original;
        cx.events.push(Event::Instance(Box::new(instance.clone())));
        self.emitted.insert(id, instance);
    }

    /// Whether an instance comes from CUE, rather than from a Terraform module.
    pub(super) fn has_emitted(&self, id: InstanceId) -> bool {
        self.emitted.contains_key(&id)
    }

    pub(super) fn wake_all(&mut self) {
        self.waiting.wake_all();
    }

    pub(super) fn is_done(&self, registry: &Registry) -> bool {
        self.waiting.is_empty() && self.seen == registry.instance_count()
    }
}

/// Returns the ID of the instance at a node, registering it if it is new, or `None` after an error.
pub(super) fn register(cx: &mut Context, node: Node) -> Option<InstanceId> {
    cx.registry.instance_at(node).or_else(|| {
        let instance = describe(cx, node)
            .map_err(|error| cx.errors.push(error))
            .ok()?;
        cx.evaluator.session.want(node, Want::Final);
        Some(cx.registry.add_instance(instance))
    })
}

/// Finds the package, the schema and the address of the provider instance at a node.
fn describe(cx: &Context, node: Node) -> Result<RegisteredInstance, Diagnostic> {
    let session = &cx.evaluator.session;
    let span = cx.evaluator.span(node);
    let error = |summary: String, help: Message| {
        Diagnostic::error("specification.instance", summary)
            .at_known(span)
            .with_help(help)
    };
    let Some(package) = package(session, node) else {
        let help =
            "import pravo.dev/providers/NAMESPACE/NAME and write $name: NAME.#Provider".into();
        return Err(error(
            format!(
                "{} does not come from a provider package",
                session.path(node)
            ),
            help,
        ));
    };
    let (Some(schema), Some(address)) = (
        cx.schemas.get(&package).cloned(),
        cx.evaluator.address(node),
    ) else {
        return Err(error(
            format!("there is no schema for {package}"),
            message!("run {}", Subcommand::Init),
        ));
    };
    Ok(RegisteredInstance {
        node,
        address,
        package,
        schema,
        span: span.unwrap_or(NO_SPAN),
        dependencies: None,
        original: None,
    })
}

/// The import path of an instance's package, from the `@provider` attribute of the generated
/// definition.
pub(super) fn package(session: &Session, instance: Node) -> Option<String> {
    let argument = |attribute: &String| {
        Some(
            attribute
                .strip_prefix("@provider(\"")?
                .strip_suffix("\")")?
                .to_owned(),
        )
    };
    session
        .attributes(instance)
        .iter()
        .filter_map(argument)
        .find(|package| package.starts_with(PROVIDERS))
}

/// Reads the configuration and the grants of an evaluated instance. Errors are added to `cx`, and
/// `None` is returned if they leave no usable instance.
fn read(cx: &mut Context, id: InstanceId, requirements: &Requirements) -> Option<Instance> {
    let Context {
        evaluator,
        registry,
        edges,
        errors,
        incomplete,
        purpose,
        ..
    } = cx;
    let instance = registry.instance(id);
    let address = &instance.address;
    let block = &instance.schema.provider;
    let ConfiguredAttributes { fields, undecided } =
        ConfiguredAttributes::read(&mut evaluator.session, instance.node, block);
    let session = &evaluator.session;

    // Find the code that could not be evaluated, and that may change this instance.
    let mut failures = ValueScan::of_fields(session, &fields).failures;
    failures.extend(
        undecided
            .iter()
            .flat_map(|(_, gap)| session.failures(gap.asks)),
    );
    let mut refusals = incomplete.blame(session, &failures, address);
    if failures.is_empty() {
        refusals.extend(undecided.iter().filter_map(|(name, gap)| {
            let name = format!("{address}.{}", name.as_ref()?);
            Some(unknown_presence(evaluator, instance.node, gap, &name))
        }));
    }
    // Unknown settings keep a provider from being configured, but it would still start with its
    // grants.
    let may_change_grants =
        !failures.is_empty() && undecided.iter().any(|(name, _)| name.is_some());
    if !refusals.is_empty() && (purpose.demand != Demand::Nothing || may_change_grants) {
        errors.extend(refusals);
        return None;
    }

    let (meta, mut fields): (Vec<Field>, Vec<Field>) = fields
        .into_iter()
        .partition(|(name, _)| name.starts_with('$'));
    let scan = ValueScan::of_fields(&evaluator.session, &fields);
    errors.extend(scan.errors(evaluator, instance.node, address));
    MetaReader {
        evaluator,
        address,
        errors,
    }
    .refuse_in_instance(&meta);

    let dependencies = edges.dependencies(&mut evaluator.session, registry, &scan);
    let setting_dependencies = if dependencies.is_empty() {
        SettingDependencies::default()
    } else {
        setting_dependencies(edges, &mut evaluator.session, registry, &fields)
    };

    stringify_switches(&instance.schema, &mut fields);
    let config = typing::config(block, fields)
        .map_err(|mismatches| {
            let mismatches = mismatches.iter();
            errors.extend(mismatches.map(|one| one.diagnostic(evaluator, instance.node, address)));
        })
        .ok()?;

    // `pravo init` reads these fields from the syntax, so the evaluation must agree with it.
    let allow = allow(&evaluator.session, instance)
        .map_err(|error| errors.push(error))
        .ok()?
        .or(requirements.gateway);
    if let Some(requirement) = requirements.of(&instance.package) {
        errors.extend(
            meta.iter()
                .filter_map(|field| check_literal(evaluator, instance, requirement, field)),
        );
    }
    if Gateway::from(allow.gateway) != requirements.gateway
        && !requirements
            .allows(&instance.package)
            .iter()
            .any(|literal| literal.gateway == allow.gateway)
    {
        errors.push(indirect_gateway(instance));
    }

    Some(Instance {
        id,
        address: address.clone(),
        copy_of: None,
        binding: ProviderBinding {
            package: instance.package.clone(),
            allow: allow.canonical(),
        },
        config,
        ephemeral: schema_paths(block, &scan.ephemeral),
        sensitive: schema_paths(block, &scan.sensitive),
        dependencies,
        setting_dependencies,
        span: instance.span,
    })
}

/// Converts booleans to strings where the schema wants a string, because Terraform providers
/// declare optional booleans as strings.
fn stringify_switches(schema: &ProviderSchema, fields: &mut [Field]) {
    if !Conventions::of(schema).has_lenient_configuration {
        return;
    }
    for (name, field) in fields {
        let kind = schema
            .provider
            .attributes
            .get(name)
            .map(|attribute| &attribute.kind);
        if let (Data::Bool(value), Some(AttributeKind::Type(Type::String))) = (&field.data, kind) {
            field.data = Data::String(value.to_string());
        }
    }
}

/// Rejects a `$version` or `$source` that is not a literal, because it was not taken into account
/// when the package was chosen.
fn check_literal(
    evaluator: &RootEvaluator,
    instance: &RegisteredInstance,
    requirement: &ProviderRequirement,
    (name, field): &Field,
) -> Option<Diagnostic> {
    let (literals, text) = match (name.as_str(), &field.data) {
        ("$version", Data::String(text)) => (&requirement.versions, text),
        ("$source", Data::String(text)) => (&requirement.sources, text),
        _ => return None,
    };
    literals
        .iter()
        .all(|literal| literal.value != *text)
        .then(|| {
            let summary = format!(
                "{}.{name} is set indirectly; it must be a literal next to #Provider",
                instance.address
            );
            let help = format!("write {name}: {text:?} in the struct that unifies with #Provider");
            Diagnostic::error("specification.literal", summary)
                .at_known(evaluator.value_span(field.node))
                .with_help(help)
        })
}

/// The error for an `$allow.gateway` that is not a literal. `pravo init` has to know about the
/// gateway before it starts the provider for its schema, and so before anything is evaluated.
fn indirect_gateway(instance: &RegisteredInstance) -> Diagnostic {
    let summary = format!(
        "{}.$allow.gateway is set indirectly; it must be a literal next to #Provider",
        instance.address
    );
    Diagnostic::error("specification.literal", summary)
        .at(instance.span, "")
        .with_help("write $allow: gateway in the struct that unifies with #Provider")
}

/// An instance's `$allow`.
///
/// It is the default grant if the specification does not set the field, and only the schema
/// declares it.
pub(super) fn allow(session: &Session, instance: &RegisteredInstance) -> Result<Grant, Diagnostic> {
    let Some(node) = session
        .member(instance.node, "$allow")
        .filter(|node| !session.is_only_declared(*node))
    else {
        return Ok(Grant::default());
    };
    Grant::parse(&json(&Tree::configured(session, node))).map_err(|error| {
        Diagnostic::error("specification.allow", error.to_string())
            .with_path(instance.address.to_string())
            .at(instance.span, "")
    })
}

/// Converts an `$allow` to JSON. Numbers that are not a `u32` and values that are not concrete
/// become null.
pub(super) fn json(tree: &Tree) -> serde_json::Value {
    use serde_json::Value;
    match &tree.data {
        Data::Bool(value) => Value::Bool(*value),
        Data::Number(number) => number
            .to_string()
            .parse::<u32>()
            .map_or(Value::Null, Value::from),
        Data::String(text) => Value::String(text.clone()),
        Data::List(elements) => Value::Array(elements.iter().map(json).collect()),
        Data::Struct(fields) => Value::Object(
            fields
                .iter()
                .map(|(name, field)| (name.to_string(), json(field)))
                .collect(),
        ),
        _ => Value::Null,
    }
}
