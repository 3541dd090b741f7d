//! Reads what has to be known before a module can be evaluated: its meta fields, and the names of
//! its inputs.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_cue::Node;
use pravo_cue::session::{Shape, Want};
use pravo_diag::{Diagnostic, codes};
use pravo_model::specification::{Demand, InstanceId, Move};
use pravo_model::{Address, RefreshAge};
use pravo_terraform::config::Module;
use pravo_terraform::hcl::value::Name;
use pravo_terraform::mount::{Mount, Setup, Slot, Trace, Traced, foreign_targets};

use super::ConversationParts;
use crate::conversation::body::{check_address_marks, unknown_attributes};
use crate::conversation::context::Context;
use crate::conversation::groups::GroupId;
use crate::conversation::lookup;
use crate::conversation::reference_lists::{DependsOn, NotReady};
use crate::conversation::registry::{MountId, RegisteredMount};
use crate::conversation::scan::ValueScan;
use crate::evaluator::{NO_SPAN, RootEvaluator};
use crate::meta::MetaReader;
use crate::nodes::{self, Readiness};
use crate::package::CALLED_MARK;
use crate::terraform::{CalledModule, PROJECT, Project, Terraform};
use crate::tree::{Data, Tree, missing_fields};

/// Registers the struct of a module or of the project.
pub(in crate::conversation) fn register(
    cx: &mut Context,
    node: Node,
    address: Address,
    group: Option<GroupId>,
) {
    let span = cx.evaluator.span(node).unwrap_or(NO_SPAN);
    let called = called(&cx.evaluator, node);
    let expected_modules = if address.as_str() == PROJECT { 0 } else { 1 };
    if called.len() != expected_modules {
        let help = format!(
            "unify it with one #Module; the .tf files of this directory can only be used as \
             {PROJECT}"
        );
        return cx.errors.push(
            Diagnostic::error(
                "specification.type",
                format!("{address} is not exactly one module"),
            )
            .at(span, "")
            .with_help(help),
        );
    }
    cx.registry.add_mount(RegisteredMount {
        node,
        address,
        called: called.first().copied(),
        group,
        span,
        dependents: BTreeSet::new(),
        resources: None,
    });
    cx.evaluator.session.want(node, Want::Body);
}

/// The indexes of the modules that a struct is unified with.
pub(super) fn called(evaluator: &RootEvaluator, node: Node) -> BTreeSet<usize> {
    let index = |attribute: &String| {
        attribute
            .strip_prefix(CALLED_MARK)?
            .strip_suffix(')')?
            .parse()
            .ok()
    };
    evaluator
        .session
        .attributes(node)
        .iter()
        .filter_map(index)
        .collect()
}

/// A mount that has started, with the inputs and provider instances that are still to be handed
/// over to it.
#[derive(Default)]
pub(super) struct StartedMount {
    pub(super) mount: Option<Mount>,
    pub(super) inputs: Vec<Node>,
    pub(super) providers: Vec<(Slot, InstanceId)>,
}

/// A variable of the project that is set by `-var`, a `.tfvars` file or the environment.
struct ExternalVariable {
    name: Name,
    value: Traced,
    span: Option<pravo_diag::Span>,
}

/// Reads the meta fields of one mount, and starts it.
pub(super) struct MountStarter<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) terraform: &'a Terraform,
    pub(super) parts: ConversationParts<'a>,
    pub(super) id: MountId,
}

impl MountStarter<'_> {
    /// Checks the fields of the mount and creates it. The result has no mount if its fields are
    /// unknown and the purpose allows that.
    ///
    /// A mount is a Terraform module that CUE calls or, if `called` is `None`, the root's own `.tf`
    /// files. Only the names of its inputs are needed here, and their values follow later. After a
    /// `NotReady` other than `Invalid`, this runs again from the start, so every step must be safe
    /// to repeat.
    pub(super) fn start(mut self, depends_on: &mut DependsOn) -> Result<StartedMount, NotReady> {
        let RegisteredMount {
            node,
            called,
            span,
            ref address,
            ..
        } = *self.registered();
        let address = called.map(|_| address.clone());
        let tree = self
            .terraform
            .tree(called)
            .ok_or_else(|| self.error("specification.type", node, "is not a module"))?
            .clone();

        let Some(fields) = self.members(node)? else {
            return Ok(StartedMount::default());
        };
        check_address_marks(&self.cx.evaluator, node, "module", span).map_err(NotReady::Invalid)?;
        self.check_fields(&fields)?;
        self.check_literals()?;
        let (Some(inputs), Some(providers)) = (self.members_of("$inputs")?, self.providers(&tree)?)
        else {
            return Ok(StartedMount::default());
        };

        let variables = self.variables(&tree.module, &inputs)?;
        let grants = self.grants()?;
        let data_refresh = self.data_refresh()?;
        let from = self.previous_addresses()?;
        let workspace = self.workspace()?;
        let is_in_cue = |target: &Address| {
            if called.is_some() {
                return false;
            }
            let segments = target.segments();
            let (_, not_found) = lookup::find(&self.cx.evaluator, &segments);
            not_found.is_empty()
        };
        let moved_to_cue = foreign_targets(&tree).filter(is_in_cue).collect();
        let after = depends_on.of_mount(self.cx, self.parts.walk, self.id)?;

        let Context {
            evaluator,
            registry,
            edges,
            schemas,
            purpose,
            ..
        } = self.cx;
        let presence = ValueScan::of_node(&evaluator.session, node);
        let setup = Setup {
            tree,
            address,
            span,
            inputs: inputs
                .iter()
                .map(|(name, _)| name.as_str().into())
                .chain(variables.iter().map(|variable| variable.name.clone()))
                .collect(),
            providers: providers.iter().map(|(slot, _)| slot.clone()).collect(),
            depends_on: after.union(&edges.dependencies(
                &mut evaluator.session,
                registry,
                &presence,
            )),
            from,
            schemas: Arc::clone(schemas),
            grants,
            data_refresh,
            files: self.terraform.files.clone(),
            memory: self.terraform.memory.clone(),
            started_in: self.terraform.started_in.clone(),
            purpose: purpose.clone(),
            is_validation: self.terraform.is_validation,
            workspace,
            moved_to_cue,
            limits: self.terraform.limits,
        };

        let is_project = called.is_none();
        let mut mount = match &self.terraform.console {
            Some(entry) if is_project => Mount::for_console(setup, entry.clone()),
            _ => Mount::new(setup),
        };
        if self.terraform.generates_blocks {
            mount.evaluate_undeclared_imports();
        }
        if is_project && let Some(inventory) = &self.terraform.inventory {
            mount.keep_inventory(inventory.clone());
        }
        for ExternalVariable { name, value, span } in variables {
            mount.set_input(&name, value, span);
        }

        Ok(StartedMount {
            mount: Some(mount),
            inputs: inputs.into_iter().map(|(_, node)| node).collect(),
            providers,
        })
    }

    pub(super) fn registered(&self) -> &RegisteredMount {
        self.cx.registry.mount(self.id)
    }

    /// An error whose summary starts with the path of a node.
    pub(super) fn error(&self, code: &str, node: Node, what: &str) -> Diagnostic {
        let path = self.cx.evaluator.session.path(node);
        Diagnostic::error(code, format!("{path} {what}"))
            .with_path(path)
            .at_known(self.cx.evaluator.span(node))
    }

    /// The fields of a struct, once their names are settled. `None` if they are unknown and the
    /// purpose allows that.
    fn members(&mut self, node: Node) -> Result<Option<Vec<(String, Node)>>, NotReady> {
        let evaluator = &mut self.cx.evaluator;
        evaluator
            .evaluate([node], Want::Value)
            .map_err(NotReady::Invalid)?;
        let node = nodes::resolve_default(&evaluator.session, node);
        match evaluator.session.shape(node) {
            Shape::Struct { open_ended: false } => Ok(Some(evaluator.fields(node).collect())),
            Shape::Waiting => Err(NotReady::waiting_for(&evaluator.session.waits_for(node))),
            Shape::Bottom => Err(NotReady::Invalid(evaluator.errors(node))),
            Shape::Struct { .. } | Shape::Pending(_)
                if self.cx.purpose.demand == Demand::Nothing =>
            {
                let session = &evaluator.session;
                self.cx.incomplete.blame(
                    session,
                    &nodes::failures(session, node),
                    session.path(node),
                );
                Ok(None)
            }
            Shape::Struct { .. } | Shape::Pending(_) => {
                Err(unknown_attributes(evaluator, node).into())
            }
            _ => Err(self
                .error(codes::SPECIFICATION_VALUE, node, "is not a concrete struct")
                .into()),
        }
    }

    /// Like [`MountStarter::members`], for a meta field that may be absent.
    pub(super) fn members_of(
        &mut self,
        field: &str,
    ) -> Result<Option<Vec<(String, Node)>>, NotReady> {
        match self
            .cx
            .evaluator
            .session
            .member(self.registered().node, field)
        {
            Some(node) => self.members(node),
            None => Ok(Some(Vec::new())),
        }
    }

    /// The value of a meta field, if it is set.
    pub(super) fn value_of(&self, field: &str) -> Result<Option<Tree>, NotReady> {
        let evaluator = &self.cx.evaluator;
        let Some(node) = evaluator.session.member(self.registered().node, field) else {
            return Ok(None);
        };
        evaluated(evaluator, node).map(|(tree, _)| Some(tree))
    }

    /// Fails if a field has an error, or if the specification sets an output. All fields but the
    /// meta fields are outputs.
    fn check_fields(&self, fields: &[(String, Node)]) -> Result<(), NotReady> {
        let evaluator = &self.cx.evaluator;
        let mut errors = Vec::new();
        for (name, node) in fields {
            if nodes::is_final_error(&evaluator.session, *node) {
                errors.extend(evaluator.errors(*node));
            } else if !name.starts_with('$') && !evaluator.session.is_only_declared(*node) {
                let help = format!(
                    "a module's variables are set in $inputs: $inputs: {}: …",
                    evaluator.session.label_text(evaluator.session.label(*node))
                );
                errors.push(
                    self.error(
                        codes::SPECIFICATION_OUTPUT,
                        *node,
                        "is an output of the module, and cannot be set",
                    )
                    .with_help(help),
                );
            }
        }
        if errors.is_empty() {
            Ok(())
        } else {
            Err(NotReady::Invalid(errors))
        }
    }

    /// Refuses values that were not taken into account when the root was loaded.
    fn check_literals(&self) -> Result<(), NotReady> {
        let index = self.registered().called;
        if let Some(called) = index.and_then(|index| self.terraform.called.get(index)) {
            self.check_module_literals(called)
        } else if let Some(project) = &self.terraform.project {
            self.check_project_literals(project)
        } else {
            Ok(())
        }
    }

    /// Refuses a `$source` or `$version` that differs from the literal that selected the module.
    fn check_module_literals(&self, called: &CalledModule) -> Result<(), NotReady> {
        let node = self.registered().node;
        for (field, literal) in [
            ("$source", &called.selection.source),
            ("$version", &called.selection.version),
        ] {
            let value = self.value_of(field)?;
            if value.as_ref().map(Tree::as_str) != literal.as_deref().map(Some) {
                let error = self.error(
                    "specification.literal",
                    value.map_or(node, |value| value.node),
                    "is set indirectly; it must be a literal next to #Module",
                );
                return Err(error
                    .with_help(format!(
                        "write {field} in the struct that unifies with #Module"
                    ))
                    .into());
            }
        }
        Ok(())
    }

    /// Refuses the entries in the project's `$source`, `$version` and `$read` that were not found
    /// as literals when the root was loaded.
    fn check_project_literals(&self, project: &Project) -> Result<(), NotReady> {
        let mut unseen = Vec::new();
        for (field, literals) in [
            ("$source", &project.sources),
            ("$version", &project.versions),
        ] {
            let values = self
                .value_of(field)?
                .into_iter()
                .flat_map(Tree::into_fields);
            unseen.extend(
                values
                    .filter(|(name, _)| literals.iter().all(|(other, _)| name != other.as_str()))
                    .map(|(_, value)| value.node),
            );
        }

        if let Some(Tree {
            data: Data::List(paths),
            ..
        }) = self.value_of("$read")?
        {
            unseen.extend(
                paths
                    .iter()
                    .filter(|path| {
                        project
                            .readable
                            .iter()
                            .all(|read| path.as_str() != Some(read))
                    })
                    .map(|path| path.node),
            );
        }

        if let Some(node) = unseen.first() {
            return Err(self
                .error(
                    "specification.literal",
                    *node,
                    "is set indirectly; it must be a literal directly in $terraform",
                )
                .into());
        }
        Ok(())
    }

    /// Returns the project's variables that are set from outside the specification. Fails if
    /// `$inputs` has a name that is not a variable or is also set from outside, or if it lacks a
    /// required one.
    fn variables(
        &self,
        module: &Module,
        inputs: &[(String, Node)],
    ) -> Result<Vec<ExternalVariable>, NotReady> {
        let is_project = self.registered().called.is_none();
        let outside = is_project.then_some(&self.terraform.variables);
        let mut errors = Vec::new();
        for (name, node) in inputs {
            if !module.variables.contains_key(name.as_str()) {
                let help =
                    crate::names::suggestion(name, module.variables.keys().map(|name| &**name));
                errors.push(
                    self.error(
                        "specification.input",
                        *node,
                        "is not a variable of the module",
                    )
                    .with_help(help),
                );
            } else if let Some((_, span)) = outside.and_then(|outside| outside.get(name.as_str())) {
                let error = self.error(
                    "specification.input",
                    *node,
                    "is also set by -var, a .tfvars file or a TF_VAR_ variable",
                );
                errors.push(
                    error
                        .at_known(*span)
                        .with_help("remove one of the two values"),
                );
            }
        }

        let session = &self.cx.evaluator.session;
        for (_, missing) in session
            .member(self.registered().node, "$inputs")
            .into_iter()
            .flat_map(|inputs| missing_fields(session, inputs))
        {
            errors.push(
                self.error(
                    "specification.input",
                    missing.node,
                    "is required, but is not set",
                )
                .with_help("give it a value"),
            );
        }

        let traced = |value| Traced {
            value,
            trace: Trace::default(),
        };
        let values = outside
            .into_iter()
            .flatten()
            .map(|(name, (value, span))| ExternalVariable {
                name: name.clone(),
                value: traced(value.clone()),
                span: *span,
            });
        if errors.is_empty() {
            Ok(values.collect())
        } else {
            Err(NotReady::Invalid(errors))
        }
    }

    /// `$workspace`, or else that of the project.
    fn workspace(&self) -> Result<Option<String>, NotReady> {
        let Some(written) = self.value_of("$workspace")? else {
            return Ok(self
                .terraform
                .project
                .as_ref()
                .map(|_| self.terraform.workspace.clone()));
        };
        let unknown = || {
            self.error(
                codes::SPECIFICATION_VALUE,
                written.node,
                "must be known when planning",
            )
            .into()
        };
        written
            .as_str()
            .map(|name| Some(name.to_owned()))
            .ok_or_else(unknown)
    }

    /// The refresh age that `$lifecycle` sets for the data sources of the module.
    ///
    /// `None` means that no age is set. A command that needs nothing to be known
    /// (`Demand::Nothing`) also gets `None` if a part of `$lifecycle` is unknown.
    fn data_refresh(&self) -> Result<Option<RefreshAge>, NotReady> {
        let is_usable = |lifecycle: &Tree| {
            self.cx.purpose.demand != Demand::Nothing || lifecycle.find(Tree::is_unknown).is_none()
        };
        let Some(lifecycle) = self.value_of("$lifecycle")?.filter(is_usable) else {
            return Ok(None);
        };
        let mut errors = Vec::new();
        let age = MetaReader {
            evaluator: &self.cx.evaluator,
            address: &self.registered().address,
            errors: &mut errors,
        }
        .data_refresh(&lifecycle);
        if errors.is_empty() {
            Ok(age)
        } else {
            Err(NotReady::Invalid(errors))
        }
    }

    /// The moves of the mount, by its own `$from` or that of a group around it.
    ///
    /// The list is empty if no `$from` applies. Returns `NotReady::Blocked` while that `$from` has
    /// not been read yet.
    fn previous_addresses(&self) -> Result<Vec<Move>, NotReady> {
        let RegisteredMount {
            address,
            group: Some(group),
            ..
        } = self.registered()
        else {
            return Ok(Vec::new());
        };
        if !self.cx.groups.is_resolved(*group) {
            return Err(NotReady::Blocked);
        }
        Ok(self
            .cx
            .groups
            .moves_of(&[], Some(*group), address, address)?
            .into_iter()
            .map(|moved| Move {
                instance: None,
                ..moved
            })
            .collect())
    }
}

/// The value that the specification gives to a field of a mount, once it is evaluated and concrete.
pub(super) fn evaluated(
    evaluator: &RootEvaluator,
    node: Node,
) -> Result<(Tree, ValueScan), NotReady> {
    match Readiness::of(&evaluator.session, node) {
        Readiness::Waiting(questions) => return Err(NotReady::waiting_for(&questions)),
        Readiness::Failed { .. } => return Err(NotReady::Invalid(evaluator.errors(node))),
        Readiness::Ready => {}
    }
    let tree = Tree::configured(&evaluator.session, node);
    let scan = ValueScan::of(&evaluator.session, &tree);
    let errors = scan.errors(evaluator, node, evaluator.session.path(node));
    if errors.is_empty() {
        Ok((tree, scan))
    } else {
        Err(NotReady::Invalid(errors))
    }
}
