//! Outputs: the values at CUE paths, without definitions, hidden fields, meta fields, provider
//! instances and ephemerals.
//!
//! The outputs of a Terraform project count as top-level fields, unless CUE has a field of the same
//! name. A path can also start with a published name.

use std::collections::BTreeSet;

use pravo_cue::session::{Place, QuestionSet, Session, Shape, Want};
use pravo_cue::{Node, Set, Value as CueValue};
use pravo_diag::{Diagnostic, codes};
use pravo_model::specification::{Kind, Output};
use pravo_model::{Address, Name, Path, PathStep, Segment, Value};

use super::context::Context;
use super::ignored::IgnoredAttributes;
use super::lookup;
use super::parked::ParkedItems;
use super::scan::ValueScan;
use crate::evaluator::RootEvaluator;
use crate::names::{qualified, suggestion};
use crate::nodes::{self, HostKind};
use crate::settings::PUBLISH;
use crate::terraform::PROJECT;
use crate::tree::{Data, Defect, Field, Tree};

/// The outputs that will be read. Their computed attributes must be requested during the
/// conversation.
#[derive(Default)]
pub(super) struct WantedOutputs {
    paths: Vec<Vec<Segment>>,
    /// The nodes of the outputs that have been found so far.
    found: Set<Node>,
    unsettled: ParkedItems<Node>,
}

impl WantedOutputs {
    /// Sets the paths of the outputs. `None` is the whole specification, or the expression if there
    /// is one.
    pub(super) fn set(&mut self, paths: &[Option<String>]) -> Result<(), Vec<Diagnostic>> {
        self.paths = paths
            .iter()
            .map(|path| parse_path(path.as_deref()))
            .collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Raises the questions that the outputs need. Called in every turn, since an answer may add
    /// fields.
    ///
    /// A node that is not final may still get members. It is visited again at once if the
    /// evaluation settles it, and is otherwise parked until its questions are answered. `found`
    /// keeps later turns from walking the same nodes again.
    pub(super) fn request(&mut self, evaluator: &mut RootEvaluator) {
        let start = |path: &Vec<Segment>| {
            expression(&mut evaluator.session, path)
                .or_else(|| Some(find_output(evaluator, path).ok()?.0))
        };
        let mut nodes: Vec<Node> = self.paths.iter().rev().filter_map(start).collect();
        if self.paths.iter().any(Vec::is_empty) && evaluator.session.asked().is_none() {
            nodes.extend(project(evaluator));
        }
        nodes.retain(|node| self.found.insert(*node));
        nodes.extend(self.unsettled.wake(&evaluator.session));

        while !nodes.is_empty() {
            let unsettled = self.visit(evaluator, nodes);
            // The next run reports an exceeded limit.
            let Ok(()) = evaluator.run() else { return };
            let session = &evaluator.session;
            let (waiting, settled): (Vec<Node>, Vec<Node>) = unsettled
                .into_iter()
                .partition(|node| !session.is_final(*node));
            for node in waiting {
                self.unsettled.park(node, &session.waits_for(node));
            }
            nodes = settled;
        }
    }

    /// Requests some nodes, and those below them that are new. Returns the ones that have to be
    /// visited again once they have settled.
    fn visit(&mut self, evaluator: &mut RootEvaluator, mut stack: Vec<Node>) -> Vec<Node> {
        let mut unsettled = Vec::new();
        while let Some(node) = stack.pop() {
            let session = &mut evaluator.session;
            let node = nodes::resolve_default(session, node);
            request_node(session, node);
            let shape = session.shape(node);
            if !session.is_final(node) {
                unsettled.push(node);
            }
            if may_show_objects(session, node)
                && matches!(
                    shape,
                    Shape::Struct { .. } | Shape::List { .. } | Shape::Waiting | Shape::Bottom
                )
            {
                let is_output = |(segment, child): &(Segment, Node)| match segment {
                    Segment::Field(name) => {
                        !name.starts_with('$')
                            && HostKind::of(&evaluator.session, *child) != Some(HostKind::Provider)
                    }
                    Segment::Index(_) => true,
                    Segment::Hidden(..) => false,
                };
                stack.extend(
                    evaluator
                        .children(node)
                        .filter(is_output)
                        .map(|(_, child)| child)
                        .filter(|child| self.found.insert(*child)),
                );
            }
        }
        unsettled
    }
}

/// Whether the resources at or below a node may have objects. The resources in a template have no
/// objects. An expression counts as a template, so that it declares no resources, but it may refer
/// to those of the root.
fn may_show_objects(session: &mut Session, node: Node) -> bool {
    !session.is_template(node)
        || session
            .asked()
            .is_some_and(|holder| nodes::is_within(session, node, holder))
            && session
                .owner(node)
                .is_none_or(|owner| !session.is_template(owner))
}

/// Asks the evaluator for as much of a node as an output needs.
fn request_node(session: &mut Session, node: Node) {
    let is_hosted =
        nodes::ancestors(session, node).any(|above| HostKind::of(session, above).is_some());
    let is_group = session.is_struct(node) || matches!(session.shape(node), Shape::List { .. });
    if is_group && !is_hosted && !session.is_template(node) {
        // Wanting everything in a group would include its definitions, whose resources have no
        // objects to read.
        session.want(node, Want::Value);
    } else {
        // The next run reports an exceeded limit.
        let _ = session.want_answer(node);
    }
}

/// What a root publishes if the conditions and loops that declare `$publish` have not done so.
pub(super) fn without_publish(session: &mut Session) -> Option<Output> {
    let root = session.root();
    let label = session.regular_label(PUBLISH);
    if nodes::member(session, root, label).is_some() {
        return None;
    }
    let is_unknown = session
        .gaps(root)
        .iter()
        .any(|gap| gap.place == Place::Field(label));
    Some(Output {
        value: if is_unknown {
            Value::Unknown
        } else {
            Value::object::<&str>([])
        },
        sensitive: Vec::new(),
    })
}

/// Reads the output at `path`, or the whole specification or expression if there is no path.
pub(super) fn read(
    cx: &mut Context,
    ignored: &IgnoredAttributes,
    path: Option<&str>,
) -> Result<Output, Vec<Diagnostic>> {
    let evaluator = &mut cx.evaluator;
    let segments = parse_path(path)?;
    let path = path.unwrap_or_default();
    if let Some(node) = expression(&mut evaluator.session, &segments) {
        return read_node(cx, ignored, node, "expression");
    }

    let missing = |help: String| {
        vec![
            Diagnostic::error(
                codes::SPECIFICATION_OUTPUT,
                format!("there is no field {path}"),
            )
            .with_help(help),
        ]
    };
    let (node, rest) = match find_output(evaluator, &segments) {
        Ok(found) => found,
        Err((parent, segment)) => {
            let causes = incomplete_declarations(&mut evaluator.session, parent, segment);
            if !causes.is_empty() {
                return Err(causes);
            }
            return Err(missing(suggest_field(evaluator, parent, segment)));
        }
    };
    rest.iter()
        .try_fold(read_node(cx, ignored, node, path)?, select_member)
        .map_err(missing)
}

/// Suggests a field of `parent` whose name is close to the `missing` one. At the root, the outputs
/// of the project count as fields.
fn suggest_field(evaluator: &RootEvaluator, parent: Node, missing: &Segment) -> String {
    let mut fields: Vec<(String, Node)> = evaluator.fields(parent).collect();
    if parent == evaluator.session.root()
        && let Some(project) = project(evaluator)
    {
        fields.extend(evaluator.fields(project));
    }
    suggest_name(missing, fields.iter().map(|(name, _)| name.as_str()))
}

/// The errors of the code that might have declared a missing field.
fn incomplete_declarations(
    session: &mut Session,
    parent: Node,
    missing: &Segment,
) -> Vec<Diagnostic> {
    let gaps = session
        .gaps(parent)
        .into_iter()
        .filter(|gap| match (gap.place, missing) {
            (Place::Field(label), Segment::Field(name)) => session.label_name(label) == *name,
            (place, _) => !matches!(place, Place::Field(_)),
        });
    let failures = gaps.flat_map(|gap| session.failures(gap.asks));
    failures
        .filter_map(|id| Some(session.failure(id)?.error))
        .collect()
}

/// The resources that an output shows or is computed from. Traces do not name attributes, so only
/// those that it shows are known. `None` if there is no such output.
///
/// Each entry is a resource with the name of the attribute that is shown, or with `None` if the
/// output is merely computed from that resource.
pub(super) fn origins(
    cx: &mut Context,
    path: Option<&str>,
) -> Option<BTreeSet<(Address, Option<Name>)>> {
    let segments = parse_path(path).ok()?;
    let node = expression(&mut cx.evaluator.session, &segments)
        .or_else(|| Some(find_output(&mut cx.evaluator, &segments).ok()?.0))?;
    let session = &cx.evaluator.session;
    let registry = &cx.registry;
    let address = |node| {
        Some(
            registry
                .resource(registry.resolve(session, node)?)
                .address
                .clone(),
        )
    };
    let attribute = |node| {
        let resource = address(session.owner(session.parent(node)?)?)?;
        Some((
            resource,
            Some(session.label_name(session.label(node)).into()),
        ))
    };

    let tree = export(&cx.evaluator, node, |_| false);
    let mut origins = BTreeSet::new();
    let mut takes_default = false;
    tree.visit(&mut Path::root(), &mut |_, part| {
        let shown = nodes::ancestors(session, part.node).find_map(attribute);
        let is_default = |at| session.default_choice(at).is_some();
        takes_default |= shown.is_none() && (is_default(node) || is_default(part.node));
        origins.extend(shown);
    });

    // These are the resources that a body would depend on if it had this value.
    let mut scan = ValueScan::of(session, &tree);

    // A condition that is false leaves no trace on the default that it would have overridden. Only
    // the struct around the condition has read its resources.
    if takes_default {
        for above in nodes::ancestors(session, node).skip(1) {
            scan.add_reads(session, above);
        }
    }

    let session = &mut cx.evaluator.session;
    let read = cx.edges.dependencies(session, &cx.registry, &scan);
    origins.extend(read.iter().map(|resource| (resource.clone(), None)));
    Some(origins)
}

/// Finds the node that a path is read from, and returns it with the rest of the path. A rest
/// remains for the parts of a computed attribute, which exist only in its answer.
///
/// If there is no such field, the error has the last node that exists and the missing segment.
fn find_output<'p>(
    evaluator: &mut RootEvaluator,
    path: &'p [Segment],
) -> Result<(Node, &'p [Segment]), (Node, &'p Segment)> {
    let (mut node, mut rest) = lookup::find(evaluator, path);
    if node == evaluator.session.root()
        && let Some(found) = project(evaluator)
            .into_iter()
            .chain(nodes::field(&evaluator.session, node, PUBLISH))
            .map(|outputs| lookup::find_below(evaluator, outputs, path))
            .find(|(_, rest)| rest.len() < path.len())
    {
        (node, rest) = found;
    }

    // An attribute that the body does not set has no node until it is asked for.
    if let [Segment::Field(name), below @ ..] = rest
        && let Some(unset) = evaluator
            .session
            .unset_field(nodes::resolve_default(&evaluator.session, node), name)
    {
        // The next run reports an exceeded limit.
        let _ = evaluator.evaluate([unset], Want::Value);
        (node, rest) = lookup::find_below(evaluator, unset, below);
    }

    let session = &evaluator.session;
    let is_attribute = nodes::ancestors(session, node)
        .skip(1)
        .any(|ancestor| HostKind::of(session, ancestor).is_some());
    match rest {
        [missing, ..] if !is_attribute => Err((node, missing)),
        _ => Ok((node, rest)),
    }
}

/// The node of `$terraform`, if it mounts the project.
fn project(evaluator: &RootEvaluator) -> Option<Node> {
    let session = &evaluator.session;
    nodes::field(session, session.root(), PROJECT)
        .filter(|node| HostKind::of(session, *node) == Some(HostKind::Module))
}

/// Selects one member of an output, with its marks. On failure, returns a suggestion, which is
/// empty if the member names are sensitive.
fn select_member(Output { value, sensitive }: Output, segment: &Segment) -> Result<Output, String> {
    let step = match segment {
        Segment::Field(name) => PathStep::Attribute(name.into()),
        Segment::Index(index) => PathStep::Index(*index),
        Segment::Hidden(..) => return Err(String::new()),
    };
    let member = match (&value, &step) {
        (Value::Unknown, _) => Some(&value),
        (Value::Map(entries), PathStep::Attribute(name)) => entries.get(name),
        (Value::List(elements), PathStep::Index(index)) => elements.get(*index as usize),
        _ => None,
    };
    let has_secret_names = sensitive.contains(&Path::root());
    let entries = if has_secret_names {
        None
    } else {
        value.as_map()
    };
    let visible = entries.into_iter().flatten();
    let member =
        member.ok_or_else(|| suggest_name(segment, visible.map(|(name, _)| name.as_str())))?;
    let marks = sensitive.iter().filter_map(|mark| match mark.steps() {
        [] => Some(Path::root()),
        [first, rest @ ..] => (*first == step).then(|| Path(rest.to_vec())),
    });
    Ok(Output {
        value: member.clone(),
        sensitive: marks.collect(),
    })
}

/// Converts the value at a node to an output, and checks that it may be shown. `name` is its path
/// for messages.
///
/// An output must not be ephemeral. Fields that are not concrete are left out, except in
/// `$publish`: other roots read that, so only the attributes of resources may be left out there.
fn read_node(
    cx: &Context,
    ignored: &IgnoredAttributes,
    node: Node,
    name: &str,
) -> Result<Output, Vec<Diagnostic>> {
    let evaluator = &cx.evaluator;
    let is_incomplete = |field: &Tree| {
        matches!(
            field.data,
            Data::Invalid(Defect::Incomplete(_) | Defect::Missing)
        )
    };
    let is_published = name == PUBLISH;
    let mut tree = if is_published {
        export_whole(evaluator, node, is_incomplete)
    } else {
        export(evaluator, node, is_incomplete)
    };
    ignored.overlay(cx, &mut tree);

    let mut scan = ValueScan::of(&evaluator.session, &tree);
    // Only a value that is asked for by name has to be concrete.
    scan.defects
        .retain(|(.., defect)| node != evaluator.session.root() || matches!(defect, Defect::Error));
    let mut errors = scan.errors(evaluator, node, name);
    for (path, value) in scan.ephemeral {
        let path = nodes::without_secret_keys(&evaluator.session, node, &path);
        let summary = format!(
            "{} is ephemeral and cannot be output",
            qualified(name, &path)
        );
        errors.push(
            Diagnostic::error("specification.ephemeral", summary).at_known(evaluator.span(value)),
        );
    }

    if is_published && errors.is_empty() {
        errors.extend(check_published_names(evaluator, node, &tree).err());
    }

    let mut sensitive: Vec<Path> = scan.sensitive.into_iter().map(|(path, _)| path).collect();
    // The names have been checked, so a mark on the whole struct only has to hide the values.
    if is_published
        && sensitive.contains(&Path::root())
        && let Data::Struct(outputs) = &tree.data
    {
        sensitive = sensitive_parts_of_outputs(&evaluator.session, node, outputs);
    }
    sensitive.sort();
    if errors.is_empty() {
        Ok(Output {
            value: tree.into_value(),
            sensitive,
        })
    } else {
        Err(errors)
    }
}

/// The paths to hide if the struct `$publish` at `node` is marked as a whole.
fn sensitive_parts_of_outputs(session: &Session, node: Node, outputs: &[Field]) -> Vec<Path> {
    let mut sensitive = Vec::new();
    for output @ (name, _) in outputs {
        if session.is_independent_field(node, name) {
            let scan = ValueScan::of_fields(session, std::slice::from_ref(output));
            sensitive.extend(scan.sensitive.into_iter().map(|(path, _)| path));
        } else {
            sensitive.push(Path::attribute(name.clone()));
        }
    }
    sensitive
}

/// Checks the names in `$publish` without reading its values. An invalid or incomplete value is
/// left to the other checks.
pub(super) fn validate_published(evaluator: &RootEvaluator, node: Node) -> Result<(), Diagnostic> {
    let published = export_whole(evaluator, node, |_| false);
    if matches!(published.data, Data::Invalid(_)) {
        return Ok(());
    }
    check_published_names(evaluator, node, &published)
}

/// Checks that `$publish` is a struct whose keys may be shown. Plans, policies and other roots
/// refer to an output by its name, so that name cannot be a secret.
fn check_published_names(
    evaluator: &RootEvaluator,
    node: Node,
    published: &Tree,
) -> Result<(), Diagnostic> {
    let error = |summary: String| Diagnostic::error("specification.publish", summary);

    if published.is_unknown() {
        return Ok(());
    }
    let Data::Struct(outputs) = &published.data else {
        let summary = format!(
            "{PUBLISH} must be a struct of named values, such as {PUBLISH}: network_id: vpc.id"
        );
        return Err(error(summary).at_known(evaluator.span(node)));
    };

    let named_after_secret = outputs
        .iter()
        .find(|(name, _)| nodes::is_secret_key(&evaluator.session, node, name));
    if let Some((_, output)) = named_after_secret {
        let summary = format!("the name of an output in {PUBLISH} depends on a sensitive value");
        let help = "choose the names yourself: $publish: credentials: login, or $publish: {user: login.user, password: login.password}\n\
                    if everybody may read the keys, unmark them: for key in fn.Nonsensitive(fn.Keys(login)) {(key): login[key]}";
        return Err(error(summary)
            .at_known(evaluator.span(output.node))
            .with_detail("Plans and other roots show the names of outputs.")
            .with_help(help));
    }
    Ok(())
}

/// The errors for all outputs that are neither concrete nor unknown.
pub(super) fn not_concrete(evaluator: &RootEvaluator) -> Vec<Diagnostic> {
    let root = evaluator.session.root();
    let tree = export(evaluator, root, |_| false);
    ValueScan::of(&evaluator.session, &tree).errors(evaluator, root, "")
}

/// Parses the path of an output. `None` is the empty path.
fn parse_path(path: Option<&str>) -> Result<Vec<Segment>, Vec<Diagnostic>> {
    match path.map(str::parse::<Address>) {
        None => Ok(Vec::new()),
        Some(Ok(address)) => Ok(address.segments()),
        Some(Err(error)) => Err(vec![Diagnostic::error(
            codes::SPECIFICATION_OUTPUT,
            error.to_string(),
        )]),
    }
}

/// The node of the session's expression, if it has one and `path` is empty.
fn expression(session: &mut Session, path: &[Segment]) -> Option<Node> {
    let holder = session.asked()?;
    if !path.is_empty() {
        return None;
    }
    session.want(holder, Want::Value);
    // The next run reports an exceeded limit.
    let _ = session.run();
    session.hidden_fields(holder).first().copied()
}

/// The output at a node, without the fields that `omit` selects.
fn export(evaluator: &RootEvaluator, node: Node, omit: fn(&Tree) -> bool) -> Tree {
    let session = &evaluator.session;
    let mut tree = Tree::answered(session, node);
    // The root shows the fields that it has, even if an apply may add more.
    if node == session.root()
        && matches!(
            tree.data,
            Data::UnknownMembers | Data::Invalid(Defect::Incomplete(_))
        )
    {
        tree.data = Data::Struct(
            evaluator
                .fields(node)
                .map(|(name, field)| (name.into(), Tree::answered(session, field)))
                .collect(),
        );
    }

    // The outputs of the project count as top-level fields.
    if node == session.root()
        && let Data::Struct(fields) = &mut tree.data
        && let Some(project) = project(evaluator)
    {
        let outputs = evaluator
            .fields(project)
            .filter(|(name, _)| nodes::field(session, node, name).is_none());
        fields.extend(outputs.map(|(name, output)| (name.into(), Tree::answered(session, output))));
    }
    prune(session, &mut tree, omit, false);
    tree
}

/// Like [`export`], but omits only resource attributes. Other incomplete or ephemeral fields are
/// kept so that they can be reported.
fn export_whole(evaluator: &RootEvaluator, node: Node, omit: fn(&Tree) -> bool) -> Tree {
    let mut tree = Tree::answered(&evaluator.session, node);
    prune(&evaluator.session, &mut tree, omit, true);
    tree
}

/// Removes the fields that an output does not show: meta fields, provider instances, ephemerals,
/// types, and what `omit` selects. With `is_strict`, fields are omitted by `omit` or for an
/// ephemeral mark only inside hosted structs. Numbers get their written decimal places back.
fn prune(session: &Session, tree: &mut Tree, omit: fn(&Tree) -> bool, is_strict: bool) {
    let is_strict = is_strict && HostKind::of(session, tree.node).is_none();
    match &mut tree.data {
        Data::Struct(fields) => {
            let holds_types = |node| {
                session.is_template(node)
                    && session
                        .parent(node)
                        .is_some_and(|parent| !session.is_template(parent))
            };
            let is_internal = |node| {
                holds_types(node)
                    || matches!(
                        HostKind::of(session, node),
                        Some(HostKind::Provider | HostKind::Body(Kind::Ephemeral))
                    )
            };
            let is_omitted =
                |field: &Tree| !is_strict && (omit(field) || field.marks(session).ephemeral);
            fields.retain(|(name, field)| {
                let is_meta = name.starts_with('$') && !is_data(session, tree.node);
                !(is_meta || is_internal(field.node) || is_omitted(field))
            });
            for (_, field) in fields {
                prune(session, field, omit, is_strict);
            }
        }
        Data::List(elements) => elements
            .iter_mut()
            .for_each(|element| prune(session, element, omit, is_strict)),
        Data::Number(number) => {
            if let Some(places) = decimal_places(session, tree.node) {
                *number = number.with_decimal_places(places);
            }
        }
        _ => {}
    }
}

/// Whether a struct is part of an attribute or of a module's output, where `$` has no meaning.
fn is_data(session: &Session, node: Node) -> bool {
    let is_host = |above| {
        matches!(
            HostKind::of(session, above),
            Some(HostKind::Module | HostKind::Body(_))
        )
    };
    HostKind::of(session, node).is_none()
        && (nodes::ancestors(session, node).any(is_host)
            || session.trace(node).asks != QuestionSet::default())
}

/// The number of decimal places that a number is written with, if any. CUE's JSON keeps the
/// trailing zeros of `1.50`.
fn decimal_places(session: &Session, node: Node) -> Option<u16> {
    let Ok(CueValue::Number(number)) = session.tree(node) else {
        return None;
    };
    u16::try_from(number.to_decimal()?.fractional_digit_count())
        .ok()
        .filter(|places| *places > 0)
}

fn suggest_name<'a>(missing: &Segment, fields: impl Iterator<Item = &'a str>) -> String {
    if let Segment::Field(name) = missing {
        suggestion(name, fields)
    } else {
        String::new()
    }
}
