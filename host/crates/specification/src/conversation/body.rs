//! Builds a [`Body`] from an evaluated resource: typed attributes, meta fields, marks and
//! references.

use std::sync::Arc;

use pravo_cue::Node;
use pravo_cue::session::Gap;
use pravo_diag::{Diagnostic, Span, codes};
use pravo_model::front_end::Event;
use pravo_model::schema::Block;
use pravo_model::specification::{Body, BodyRole, Demand, Kind, Meta, Move, Relations, Trigger};
use pravo_model::{Address, Dependencies, Path, PathStep, Value};

use super::attributes::ConfiguredAttributes;
use super::concealed::conceal_secrets;
use super::context::Context;
use super::presence::{may_protect, unknown_presence};
use super::questions::QuestionRouter;
use super::registry::{Resource, ResourceId};
use super::scan::{ValueScan, schema_paths};
use crate::evaluator::RootEvaluator;
use crate::meta::MetaReader;
use crate::names::qualified;
use crate::nodes;
use crate::package::REPLACE_TRIGGERED_BY;
use crate::schema::path::SchemaPath;
use crate::schema::typing;
use crate::tree::{Data, Field, Tree};

/// Reads the body of a resource, except for `$depends_on` and the triggers. The body holds only the
/// first previous address, so any others are returned next to it.
///
/// `Demand::Nothing` means that the command only looks at the specification. Unknown meta fields
/// are then dropped, and a body whose set of attributes is undecided is returned with a wholly
/// unknown configuration.
pub(super) fn read(
    cx: &mut Context,
    questions: &QuestionRouter,
    id: ResourceId,
) -> Result<(Body, Vec<Move>), Vec<Diagnostic>> {
    let resource = &cx.registry.resource(id).clone();
    let provider = Arc::clone(&cx.registry.instance(resource.instance).schema);
    let Resource {
        address,
        type_name,
        span,
        ..
    } = resource;
    let Some(schema) = resource.schema_in(&provider) else {
        return Err(vec![
            Diagnostic::error(
                "specification.type",
                format!("{address}: unknown resource type {type_name}"),
            )
            .at(*span, ""),
        ]);
    };

    let mut body = unknown_body(resource);
    let ConfiguredAttributes { fields, undecided } =
        ConfiguredAttributes::read(&mut cx.evaluator.session, resource.node, &schema.block);
    let mut fields = without_reference_lists(fields);
    let scan = ValueScan::of_fields(&cx.evaluator.session, &fields);
    cx.check_complete(address, &scan.failures)?;
    for (name, gap) in &undecided {
        check_undecided(cx, resource, name.as_deref(), gap)?;
    }
    if !scan.failures.is_empty() {
        drop_incomplete_lifecycle(cx, address, &mut fields);
    }

    let evaluator = &cx.evaluator;
    let session = &cx.evaluator.session;
    if cx.purpose.demand == Demand::Nothing {
        if undecided.iter().any(|(name, _)| name.is_none()) {
            return Ok((body, Vec::new()));
        }
        fields.retain(|(name, field)| {
            !name.starts_with('$') || field.find(Tree::is_unknown).is_none()
        });
    }
    check_address_marks(evaluator, resource.node, type_name, *span)?;
    if !cx.purpose.is_apply {
        let warning = secret_condition(evaluator, resource);
        cx.events.extend(warning.map(Box::new).map(Event::Warning));
    }

    let mut errors = scan.errors(evaluator, resource.node, address);
    let mut reader = MetaReader {
        evaluator,
        address,
        errors: &mut errors,
    };
    if body.kind == Kind::Ephemeral {
        reader.refuse_move(&fields);
    }
    let (meta, own_moves) = reader.body(schema, &fields);
    errors.extend(misplaced_marks(evaluator, resource, &schema.block, &scan));
    match typing::config(&schema.block, fields) {
        Ok(config) => body.config = config,
        Err(mismatches) => errors.extend(
            mismatches
                .iter()
                .map(|mismatch| mismatch.diagnostic(evaluator, resource.node, address)),
        ),
    }
    conceal_secrets(&mut cx.sources, schema, &body.config);
    if !errors.is_empty() {
        return Err(errors);
    }

    let instance = cx.registry.original_instance(resource.instance);
    let instance = &cx.registry.instance(instance).address;
    let moves = cx
        .groups
        .moves_of(&own_moves, resource.group, address, instance)
        .map_err(|error| vec![error])?;
    // An ephemeral has no record to move, even if its group has moved.
    let moves = if resource.kind == Kind::Ephemeral {
        Vec::new()
    } else {
        moves
    };
    let mut moves = moves.into_iter();
    body.meta = Meta {
        from: moves.next(),
        ..meta
    };
    let further_moves = moves.collect();

    body.sensitive = sorted(schema_paths(&schema.block, &scan.sensitive));
    body.ephemeral = sorted(schema_paths(&schema.block, &scan.ephemeral));
    body.reads_failed = questions.any_failed(session, &scan.questions);
    body.references = references(cx, id, scan);
    Ok((body, further_moves))
}

/// Checks a `gap` that may or may not set the meta field `name` of a resource. Without a name, the
/// gap may set any attribute.
///
/// Fails if the resource is being planned. Otherwise, its object is kept from deletion if the gap
/// might set `prevent_destroy`.
fn check_undecided(
    cx: &mut Context,
    resource: &Resource,
    name: Option<&str>,
    gap: &Gap,
) -> Result<(), Vec<Diagnostic>> {
    let Resource { node, address, .. } = resource;
    let failures = cx.evaluator.session.failures(gap.asks);
    cx.check_complete(address, &failures)?;
    let cause = cx
        .incomplete
        .blame(&cx.evaluator.session, &failures, address)
        .pop();

    let error = cause.unwrap_or_else(|| match name {
        Some(name) => unknown_presence(&cx.evaluator, *node, gap, &format!("{address}.{name}")),
        None => unknown_attributes(&cx.evaluator, *node),
    });
    if cx.plans(address) {
        return Err(vec![error]);
    }
    if may_protect(cx, gap) {
        cx.kept.add(Some(address.clone()), error);
    }
    Ok(())
}

/// Removes a `$lifecycle` that depends on incomplete code from a resource that is not planned. The
/// object is then kept from deletion, since it might have `prevent_destroy`.
fn drop_incomplete_lifecycle(cx: &mut Context, address: &Address, fields: &mut Vec<Field>) {
    let session = &cx.evaluator.session;
    fields.retain(|(name, field)| {
        let failures = ValueScan::of(session, field).failures;
        let error = cx.incomplete.blame(session, &failures, address).pop();
        match error {
            Some(error) if name == "$lifecycle" => {
                cx.kept.add(Some(address.clone()), error);
                false
            }
            _ => true,
        }
    });
}

/// A body with the identity of a resource, an unknown configuration and no meta fields.
fn unknown_body(resource: &Resource) -> Body {
    Body {
        address: resource.address.clone(),
        kind: resource.kind,
        role: BodyRole::Ordinary,
        type_name: resource.type_name.clone(),
        instance: resource.instance,
        passed_as: None,
        config: Value::Unknown,
        sensitive: Vec::new(),
        ephemeral: Vec::new(),
        meta: Meta::default(),
        references: Dependencies::default(),
        depends_on: Dependencies::default(),
        relations: Relations::default(),
        reads_failed: false,
        span: resource.span,
    }
}

/// Removes `$depends_on` and the triggers in `$lifecycle`, whose values must not count as read.
/// They are normally left out already, but not in a struct that is the default of a disjunction.
fn without_reference_lists(mut fields: Vec<Field>) -> Vec<Field> {
    fields.retain(|(name, _)| name != "$depends_on");
    if let Some((
        _,
        Tree {
            data: Data::Struct(lifecycle),
            ..
        },
    )) = fields.iter_mut().find(|(name, _)| name == "$lifecycle")
    {
        lifecycle.retain(|(name, _)| {
            name != REPLACE_TRIGGERED_BY
                && Trigger::ALL.iter().all(|trigger| trigger.name() != name)
        });
    }
    fields
}

/// Returns the resources that a resource depends on: whatever its attributes (`scan`) and its
/// hidden fields refer to, and its nested resources.
fn references(cx: &mut Context, id: ResourceId, mut scan: ValueScan) -> Dependencies {
    let session = &mut cx.evaluator.session;
    let registry = &cx.registry;
    let resource = registry.resource(id);
    scan.add_reads(session, resource.node);

    let mut named = registry.nested(id).to_vec();
    let mut stack = session.hidden_fields(resource.node);
    while let Some(node) = stack.pop() {
        if registry.resource_at(node).is_some() {
            continue;
        }
        if session.host_kind(node).is_some()
            && let Some(original) = registry.resolve(session, node)
        {
            named.push(original);
        } else {
            scan.add_reads(session, node);
            stack.extend(nodes::members(session, node));
        }
    }
    cx.edges
        .dependencies(session, registry, &scan)
        .union(&registry.addresses(&named))
        .without(&resource.address)
}

/// Addresses are not secret, so neither a resource's address nor its existence may depend on a
/// secret.
pub(super) fn check_address_marks(
    evaluator: &RootEvaluator,
    node: Node,
    type_name: &str,
    span: Span,
) -> Result<(), Vec<Diagnostic>> {
    let presence = evaluator.session.presence_trace(node);
    let marks = evaluator
        .session
        .trace(node)
        .marks
        .with(presence.marks)
        .with(presence.guard_marks);
    let what = if marks.sensitive {
        "a sensitive value"
    } else if marks.ephemeral {
        "an ephemeral value"
    } else {
        return Ok(());
    };

    // The address itself may be the secret.
    let summary = format!("the address or existence of a {type_name} depends on {what}");
    let help = "addresses are displayed and stored, so do not use such values in the labels or \
                conditions that enclose a resource; fn.Nonsensitive from pravo.dev/fn \
                takes the mark off a value that is no secret";
    Err(vec![
        Diagnostic::error(codes::SPECIFICATION_PRESENCE, summary)
            .at(span, "")
            .with_help(help),
    ])
}

/// The warning for a resource under a sensitive condition whose type comes from a pattern outside
/// it. Earlier releases accepted that.
fn secret_condition(evaluator: &RootEvaluator, resource: &Resource) -> Option<Diagnostic> {
    let session = &evaluator.session;
    let field =
        nodes::ancestors(session, resource.node).find(|at| session.has_secret_guard(*at))?;
    let summary = format!(
        "the existence of a {} depends on a sensitive value",
        resource.type_name
    );
    let help = "plans show the outcome of the condition; if that is no secret, use fn.Nonsensitive from pravo.dev/fn";
    let warning = Diagnostic::warning(codes::SPECIFICATION_PRESENCE, summary);
    Some(warning.at_known(evaluator.span(field)).with_help(help))
}

/// Errors for sensitive values that would be shown, and ephemeral ones that would be stored.
fn misplaced_marks(
    evaluator: &RootEvaluator,
    resource: &Resource,
    block: &Block,
    scan: &ValueScan,
) -> Vec<Diagnostic> {
    let is_meta = |path: &Path| matches!(path.steps().first(), Some(PathStep::Attribute(name)) if name.starts_with('$'));
    let is_stored = |path: &Path| {
        is_meta(path)
            || resource.kind != Kind::Ephemeral && !SchemaPath::resolve(block, path).write_only
    };
    let error = |code: &str, (path, node): &(Path, _), what: &str| {
        let path = nodes::without_secret_keys(&evaluator.session, resource.node, path);
        let summary = format!("{}: {what}", qualified(&resource.address, &path));
        Diagnostic::error(code, summary)
            .with_path(resource.address.to_string())
            .at_known(evaluator.value_span(*node))
    };

    let shown = scan
        .sensitive
        .iter()
        .find(|(path, _)| is_meta(path))
        .map(|marked| {
            error(
                "specification.sensitive",
                marked,
                "the value is derived from a sensitive value",
            )
            .with_help("meta fields are displayed and stored, so they cannot use sensitive values")
        });

    let stored = scan
        .ephemeral
        .iter()
        .filter(|(path, _)| is_stored(path))
        .map(|marked| {
            error(
                "specification.ephemeral",
                marked,
                "an ephemeral value would be stored here",
            )
            .with_help(
                "ephemeral values can only be used in provider configurations, other ephemeral \
                 resources and write-only attributes",
            )
        });

    shown.into_iter().chain(stored).collect()
}

/// The error for a struct of which it is not known which fields it has.
pub(super) fn unknown_attributes(evaluator: &RootEvaluator, node: Node) -> Diagnostic {
    if let Some(incomplete) = evaluator.errors(node).pop() {
        return incomplete;
    }
    let open = evaluator.session.open_comprehensions(node);
    let at = open
        .first()
        .map(|first| first.at)
        .or_else(|| evaluator.span(node));
    let cause = evaluator.describe_unknown(
        &open
            .into_iter()
            .flat_map(|comprehension| comprehension.asks)
            .collect::<Vec<_>>(),
    );

    let address = evaluator.address(node).map_or_else(
        || evaluator.session.path(node),
        |address| address.to_string(),
    );
    let summary = format!(
        "the set of attributes of {address} must be known when planning, but it depends on {cause}"
    );
    let help = "write out each attribute, and set it to null instead of omitting it: x: [if c {1}, null][0]";
    Diagnostic::error(codes::SPECIFICATION_PRESENCE, summary)
        .with_path(address)
        .at_known(at)
        .with_help(help)
}

fn sorted(mut paths: Vec<Path>) -> Vec<Path> {
    paths.sort();
    paths.dedup();
    paths
}
