//! Turns a `resource`, `data` or `ephemeral` block into a body for each of its instances.

use std::iter::successors;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::syntax::Expression;
use pravo_model::front_end::{Event, Language, ReplaceTrigger};
use pravo_model::schema::{AttributeKind, Block, ProviderSchema, ResourceSchema};
use pravo_model::specification::{
    Body, BodyRole, IgnoreChanges, InstanceId, Kind, Meta, Move, Relations, Uses,
};
use pravo_model::{Address, Dependencies, Path, PathStep, Segment};

use super::arguments::EvaluatedArguments;
use super::evaluation::ModuleScope;
use super::expansion::BlockInstance;
use super::explain::SourceBlock;
use super::graph::{NodeId, NodeItem, NodeResult};
use super::modules::ModuleId;
use super::objects::EmittedInstance;
use super::references::{self, Edges};
use super::{Mount, Slot, Trace, Turn, declared};
use crate::address::{InstancePath, Key, ResourceName};
use crate::config::{BUILTIN_PROVIDER, Repetition, Resource, suggestion};
use crate::dynamic::with_copies;

use crate::inventory::Listed;
use crate::remote_state;

/// What all instances of a block have in common.
struct SharedByInstances {
    resource: Arc<Resource>,
    /// The value of `prevent_destroy`.
    is_protected: bool,
    provider: InstanceId,
    /// The provider of the instances that a test overrides.
    mock: Option<InstanceId>,
    dependencies: BodyDependencies,
    trace: Trace,
}

/// What the bodies of a block depend on, in the kinds that the engine tells apart.
struct BodyDependencies {
    /// What the block refers to. A planned change there has it planned again, or defers its read.
    references: Dependencies,
    depends_on: Dependencies,
    /// What a data source only comes after.
    after: Dependencies,
    /// See [`Relations::deferring_blocks`].
    deferring_blocks: Dependencies,
}

/// An instance whose expressions are evaluated.
struct EvaluatedInstance {
    path: InstancePath,
    address: Address,
    configured: EvaluatedArguments,
    triggers: Vec<ReplaceTrigger>,
}

impl Mount {
    /// Evaluates the node of a `resource`, `data` or `ephemeral` block, and emits a body for each
    /// of its instances. The result names those instances, and has no value: that comes from the
    /// engine's answers, in [`Mount::objects`].
    ///
    /// A node that has to wait runs again from the start, so no body may be emitted before the last
    /// step that can wait. The bodies are emitted in the order of the block's instances, which
    /// [`Mount::objects`] relies on.
    pub(super) fn resource(
        &mut self,
        id: NodeId,
        module: ModuleId,
        name: &ResourceName,
        turn: &mut Turn<'_>,
    ) -> NodeResult {
        let declarations = self.declarations(module);
        let resource = declared(&declarations.resources, name)?;

        // Wait for all that the block reads, and for all that it is only ordered after.
        let lifecycle = &resource.lifecycle;
        let edges = || Edges::new(module, &declarations);
        let read = edges()
            .repetition(&resource.repetition)
            .arguments(&resource.arguments)?
            .conditions(&lifecycle.preconditions)
            .provisioners(resource)
            .items;
        let ordered = edges()
            .order(resource.depends_on.as_ref())
            .order(lifecycle.replace_triggered_by.as_ref())
            .items;
        let mut read_trace = self.graph.need_trace(id, read.clone())?;
        let ordered_trace = self.graph.need_trace(id, ordered.clone())?;
        let mut trace =
            Trace::union([&read_trace, &ordered_trace, &self.modules.get(module).trace]);

        if name.kind == Kind::Resource {
            trace.blocks = trace.blocks.union(&self.block_address(module, name));
        }

        // A block without instances passes on what it depends on.
        let prefix = self.prefix(module, name.segments());
        let repeats = self.expand(
            (id, module),
            &resource.repetition,
            &prefix,
            &mut trace,
            turn,
        )?;
        let Some(repeats) = repeats.filter(|repeats| !repeats.is_empty()) else {
            return Ok(trace.into());
        };

        let imports = self.need_imports(id, module, name)?;
        let slot = Slot::of(&declarations, &resource.provider)
            .ok_or_else(|| unknown_type(resource, None))?;
        let provider_schema = self.schema(&slot.package, resource.span)?;
        let schema = provider_schema
            .get(name.kind, &name.type_name)
            .ok_or_else(|| unknown_type(resource, Some(&provider_schema)))?;
        check_ignored(resource, &schema.block)?;

        if slot.package == BUILTIN_PROVIDER
            && *name.type_name == *remote_state::TYPE_NAME
            && self.modules.get(module).tree.download.is_some()
            && !self.is_placeholder(module, resource)
        {
            return Err(remote_state::in_download(resource.span).into());
        }
        if self.setup.is_validation && !self.is_placeholder(module, resource) {
            self.require_passed(module, &slot)?;
        }

        let (provider, configuration) = self.need_provider(id, module, slot.clone())?;
        if let Some(to) = declarations.undeclared_imports.get(name) {
            if !self.generates_block(*to)? {
                return Ok(trace.into());
            }
            read_trace = imports;
        }
        let mock = self.need_mock((id, module), name, &repeats, (provider, &slot.package))?;
        self.await_writers(
            (id, module),
            &trace,
            |functions| resource.arguments.may_call(functions),
            turn,
        )?;

        let mut warnings = Vec::new();
        let evaluated: Vec<EvaluatedInstance> = self.evaluate(id, module, turn, |names| {
            repeats
                .iter()
                .map(|repeat| {
                    names.with(repeat.binding.clone()).instance(
                        resource,
                        schema,
                        &prefix,
                        repeat,
                        &mut warnings,
                    )
                })
                .collect()
        })?;

        let instances = evaluated.iter().zip(repeats.iter());
        let instances =
            instances.map(|(one, repeat)| (&one.address, repeat, &one.configured.types));
        self.emit_create_rules((id, module), resource, instances, turn)?;

        // Every instance has the same warnings, so report each once.
        warnings.sort_by_key(|warning| warning.labels.first().map(|label| label.span.start));
        warnings.dedup();
        turn.events.extend(
            warnings
                .into_iter()
                .map(|warning| Event::Warning(warning.into())),
        );

        let whole = read_trace
            .resources
            .union(&self.modules.get(module).trace.resources);
        let mut instance_reads = self
            .trace_resource((id, module), resource, &repeats, &whole, turn)
            .into_iter()
            .flatten();
        let listed = self.depends_on_instances(module, resource);

        let around = self.modules.get(module);
        let dependencies = if name.kind == Kind::Resource {
            BodyDependencies {
                references: read_trace.resources.union(&around.trace.resources),
                depends_on: ordered_trace.resources.union(&around.depends_on.resources),
                after: Dependencies::default(),
                deferring_blocks: trace.blocks.clone(),
            }
        } else if lifecycle.preconditions.is_empty() && lifecycle.postconditions.is_empty() {
            let deferring = self.deferring_ancestors(module, &read, &ordered);
            BodyDependencies {
                references: deferring.ancestors,
                depends_on: Dependencies::default(),
                after: trace.resources.clone(),
                deferring_blocks: deferring.blocks,
            }
        } else {
            // With conditions, a change to any managed ancestor defers the read.
            BodyDependencies {
                references: trace.ancestors.clone(),
                depends_on: Dependencies::default(),
                after: trace.resources.clone(),
                deferring_blocks: trace.blocks.clone(),
            }
        };
        trace.has_failed |= self.graph.has_failed(id);
        trace.undecided = trace.undecided.or(configuration.undecided);
        let shared = SharedByInstances {
            is_protected: self.modules.get(module).tree.protects(resource),
            resource: resource.clone(),
            provider,
            mock,
            dependencies,
            trace,
        };

        let emitted = evaluated
            .into_iter()
            .map(|instance| {
                let uses = instance_reads.next().map(|references| {
                    let sources = instance.triggers.iter().map(|one| one.source.clone());
                    Uses {
                        references,
                        depends_on: listed.union(&sources.collect()),
                    }
                });
                self.emit(&shared, instance, uses, turn)
            })
            .collect::<Result<Vec<_>, _>>()?;

        let resources: Dependencies = emitted
            .iter()
            .map(|instance| instance.address.clone())
            .collect();
        let ancestors = if name.kind == Kind::Resource {
            shared.trace.ancestors.union(&resources)
        } else {
            shared.trace.ancestors.clone()
        };
        self.objects.add(id, provider_schema.clone(), emitted);
        Ok(Trace {
            resources,
            ancestors,
            ..shared.trace
        }
        .into())
    }

    /// Whether a block is only being validated, and may turn out to have no instances.
    fn is_placeholder(&self, module: ModuleId, resource: &Resource) -> bool {
        let caller = |module| self.modules.get(module).caller.as_ref();
        let calls = successors(caller(module), |inner| caller(inner.module));
        self.setup.is_validation
            && calls
                .map(|caller| &caller.call.repetition)
                .chain([&resource.repetition])
                .any(|repetition| !matches!(repetition, Repetition::Single))
    }

    /// The address of a block, as a set.
    fn block_address(&self, module: ModuleId, name: &ResourceName) -> Dependencies {
        Address::from_segments(&self.prefix(module, name.segments()))
            .into_iter()
            .collect()
    }

    /// The instances in the `depends_on` of a block, and of the modules around it.
    fn depends_on_instances(&self, module: ModuleId, resource: &Resource) -> Dependencies {
        let declarations = self.declarations(module);

        // An entry with a constant key names one instance. Any other entry stands for all that is
        // behind it.
        let instance = |entry: &Expression| {
            let reference = entry.as_reference()?;
            let (NodeItem::Objects(name), taken) =
                references::referenced_item(&declarations, &reference).ok()?
            else {
                return None;
            };
            let block = self.graph.find(module, NodeItem::Resource(name))?;
            let key = Key::of(reference.steps.get(taken)?.key()?)?;
            let index = self
                .known_repeats(block)?
                .binary_search_by(|repeat| repeat.key.as_ref().cmp(&Some(&key)));
            let found = self.objects.emitted(block).get(index.ok()?)?;
            Some(Dependencies::from_iter([found.address.clone()]))
        };
        let whole = |entry: &Expression| {
            let item = references::ordered_item(&declarations, entry)?;
            Some(self.graph.trace(self.graph.find(module, item)?).resources)
        };
        let list = resource.depends_on.as_ref().and_then(|list| list.as_list());
        let sets = list
            .into_iter()
            .flatten()
            .filter_map(|entry| instance(entry).or_else(|| whole(entry)));
        Dependencies::union_of(sets).union(&self.modules.get(module).depends_on.resources)
    }

    /// The ancestors whose changes defer the read of a block without conditions, as in Terraform:
    /// the managed resources that the block names, and all that are behind the other entries of its
    /// `depends_on` and behind the `depends_on` of its module. `read` are the items that the block
    /// refers to, and `ordered` those in its `depends_on`.
    fn deferring_ancestors(
        &self,
        module: ModuleId,
        read: &[(ModuleId, NodeItem)],
        ordered: &[(ModuleId, NodeItem)],
    ) -> Trace {
        let block = |(_, item): &(ModuleId, NodeItem)| {
            if let NodeItem::Objects(name) | NodeItem::Resource(name) = item {
                Some(name.clone())
            } else {
                None
            }
        };

        let named = read
            .iter()
            .chain(ordered)
            .filter_map(block)
            .filter(|name| name.kind == Kind::Resource);
        let named = named.filter_map(|name| {
            let blocks = self.block_address(module, &name);
            let id = self.graph.find(module, NodeItem::Resource(name))?;
            let ancestors = match self.objects.emitted(id) {
                [] => Dependencies::default(),
                _ => self.graph.trace(id).resources,
            };
            Some(Trace {
                ancestors,
                blocks,
                ..Trace::default()
            })
        });

        let others = ordered
            .iter()
            .filter(|entry| block(entry).is_none())
            .filter_map(|(module, item)| self.graph.find(*module, item.clone()));
        let traces: Vec<_> = named.chain(others.map(|id| self.graph.trace(id))).collect();
        Trace::union(traces.iter().chain([&self.modules.get(module).depends_on]))
    }

    /// The addresses that `address` had before the mount itself was moved.
    fn before_mount_moves(&self, address: &Address) -> Vec<Move> {
        let mount = self.setup.address.as_ref();
        let rebased = |from: &Move| {
            Some(Move {
                from: address.rebase(mount?, &from.from)?,
                group: true,
                ..from.clone()
            })
        };
        self.setup.from.iter().filter_map(rebased).collect()
    }

    /// Sends the engine the triggers, the relations and the body of one instance. `uses` is what
    /// the instance really reads, if that has been traced.
    fn emit(
        &mut self,
        shared: &SharedByInstances,
        instance: EvaluatedInstance,
        uses: Option<Uses>,
        turn: &mut Turn<'_>,
    ) -> Result<EmittedInstance, Diagnostic> {
        let resource = &shared.resource;
        let EvaluatedInstance {
            path,
            address,
            mut configured,
            triggers,
        } = instance;
        self.check_target(&address, &shared.trace)?;
        self.claim(&address, SourceBlock::Resource(resource.clone()))?;

        // Collect the earlier addresses of the object: from `moved` blocks and changes of `count`,
        // and from moves of the whole mount.
        let kind = resource.name.kind;
        let mount = self.setup.address.as_ref();
        let mut previous = if kind == Kind::Resource {
            let dialect = || *self.dialect.get_or_insert_with(|| self.setup.dialect());
            self.moves.previous(&path, mount, resource.span, dialect)?
        } else {
            Vec::new()
        };
        let rebased: Vec<_> = previous
            .iter()
            .flat_map(|earlier| self.before_mount_moves(&earlier.from))
            .collect();
        previous.extend(rebased);
        let mount_moves = if kind == Kind::Ephemeral {
            Vec::new()
        } else {
            self.before_mount_moves(&address)
        };
        let mut mount_moves = mount_moves.into_iter();
        let from = mount_moves.next();
        previous.extend(mount_moves);

        let earlier = from.iter().chain(&previous).map(|moved| &moved.from);
        self.setup
            .memory
            .restore_archives([&address].into_iter().chain(earlier), &mut configured.value);

        let mut meta = Meta {
            create_before_destroy: kind == Kind::Resource
                && self.create_first.contains(&path.module, &resource.name),
            prevent_destroy: shared.is_protected,
            ignore_changes: resource
                .lifecycle
                .ignore_changes
                .as_ref()
                .map(|(ignored, _)| ignored.clone())
                .unwrap_or_default(),
            from,
            refresh: if kind == Kind::Data {
                self.setup.data_refresh
            } else {
                None
            },
            ..Meta::default()
        };
        self.imports.apply_to(&path, &mut meta);

        let types = with_copies(configured.types, &resource.name.type_name);
        self.update_inventory(|inventory| {
            _ = inventory.resources.insert(
                address.clone(),
                Listed {
                    path: path.clone(),
                    types: types.clone(),
                },
            )
        });

        turn.events
            .extend(triggers.into_iter().map(Event::ReplaceTrigger));

        // What a data source comes after counts as a reference, so that it is ordered, targeted and
        // stored like any other dependency. A change there does not defer the read.
        let BodyDependencies {
            references,
            depends_on,
            after,
            deferring_blocks,
        } = &shared.dependencies;
        let relations = Relations {
            deferring: (!after.is_empty()).then(|| references.union(depends_on)),
            deferring_blocks: deferring_blocks.clone(),
            previous,
            language: Language::Terraform,
            uses,
        };
        let role = if resource.is_in_check && kind == Kind::Data {
            BodyRole::Check
        } else {
            BodyRole::Ordinary
        };
        turn.events.push(Event::Body(Box::new(Body {
            address: address.clone(),
            kind,
            role,
            type_name: resource.name.type_name.clone(),
            instance: self.provider_of((&address, &path), shared.provider, shared.mock)?,
            passed_as: None,
            config: configured.value,
            sensitive: configured.marked.sensitive.clone(),
            ephemeral: configured.marked.ephemeral,
            meta,
            references: references.union(&after.without(&address)),
            depends_on: depends_on.clone(),
            relations,
            reads_failed: shared.trace.has_failed,
            span: resource.span,
        })));
        Ok(EmittedInstance {
            address,
            sensitive: configured.marked.sensitive,
            concealed: Vec::new(),
            types,
        })
    }
}

impl ModuleScope<'_> {
    /// Evaluates the preconditions, arguments and triggers of one instance. `prefix` is the address
    /// of its block.
    fn instance(
        &self,
        resource: &Resource,
        schema: &ResourceSchema,
        prefix: &[Segment],
        repeat: &BlockInstance,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<EvaluatedInstance, Diagnostic> {
        let path = InstancePath {
            module: self.module().path.clone(),
            resource: resource.name.clone(),
            key: repeat.key.clone(),
        };
        let segments: Vec<Segment> = prefix
            .iter()
            .cloned()
            .chain(repeat.key.iter().map(|key| key.segment()))
            .collect();
        let address = Address::from_segments(&segments).map_err(|error| {
            Diagnostic::error("terraform.address", error.to_string()).at(resource.span, "")
        })?;
        let (configured, triggers) = self
            .instance_body(resource, schema, &address, warnings)
            .map_err(|error| about(&address, error))?;
        Ok(EvaluatedInstance {
            path,
            address,
            configured,
            triggers,
        })
    }

    /// Checks the preconditions of the instance at `address`, and evaluates its arguments and its
    /// `replace_triggered_by`.
    fn instance_body(
        &self,
        resource: &Resource,
        schema: &ResourceSchema,
        address: &Address,
        warnings: &mut Vec<Diagnostic>,
    ) -> Result<(EvaluatedArguments, Vec<ReplaceTrigger>), Diagnostic> {
        let lifecycle = &resource.lifecycle;
        let is_validation = self.mount.setup.is_validation;
        if self.mount.checks([address]) {
            self.require(&lifecycle.preconditions, &"a precondition has failed")?;
        } else if is_validation {
            self.check_conditions(&lifecycle.preconditions)?;
        }

        let undeclared = &self.module().tree.module.undeclared_imports;
        let configured = if undeclared.contains_key(&resource.name) {
            EvaluatedArguments::empty()
        } else {
            self.configuration(&schema.block, &resource.arguments, resource.span)?
        };
        if resource.name.kind != Kind::Ephemeral {
            for path in &configured.marked.ephemeral {
                check_write_only(&schema.block, path, resource.span)?;
            }
        }

        let triggers = if is_validation {
            None
        } else {
            lifecycle.replace_triggered_by.as_deref()
        };
        Ok((configured, self.triggers(triggers, address, warnings)?))
    }
}

/// Says which instance an error is about.
pub(super) fn about(address: &Address, error: Diagnostic) -> Diagnostic {
    Diagnostic {
        summary: pravo_diag::message!("{address}: {}", error.summary),
        ..error
    }
    .with_path(address.to_string())
}

pub(super) fn unknown_type(resource: &Resource, schema: Option<&ProviderSchema>) -> Diagnostic {
    let ResourceName {
        kind, type_name, ..
    } = &resource.name;
    let what = match kind {
        Kind::Resource => "resource type",
        Kind::Data => "data source",
        Kind::Ephemeral => "ephemeral resource",
    };
    let help = schema
        .map(|schema| suggestion(type_name, schema.type_names(*kind)))
        .unwrap_or_default();
    Diagnostic::error(
        "specification.type",
        format!(
            "the provider {} has no {what} `{type_name}`",
            resource.provider
        ),
    )
    .at(resource.span, "")
    .with_help(help)
}

/// Refuses an entry of `ignore_changes` that the type does not have. A misspelt name would let a
/// change through that was meant to be ignored.
fn check_ignored(resource: &Resource, block: &Block) -> Result<(), Diagnostic> {
    let Some((IgnoreChanges::Names(paths), span)) = &resource.lifecycle.ignore_changes else {
        return Ok(());
    };
    let members = || {
        block
            .attributes
            .keys()
            .chain(block.blocks.keys())
            .map(|name| name.as_str())
    };
    for path in paths.iter().filter_map(|path| path.parse::<Address>().ok()) {
        if let Some(Segment::Field(name)) = path.segments().first()
            && members().all(|member| member != name)
        {
            let summary = format!(
                "`ignore_changes`: {} has no attribute `{name}`",
                resource.name.type_name
            );
            return Err(Diagnostic::error("terraform.argument", summary)
                .at(*span, "")
                .with_help(suggestion(name, members())));
        }
    }
    Ok(())
}

/// Refuses an ephemeral value at a path that would be stored.
fn check_write_only(block: &Block, path: &Path, span: Span) -> Result<(), Diagnostic> {
    let mut attributes = &block.attributes;
    let mut blocks = Some(&block.blocks);
    for step in path.steps() {
        let PathStep::Attribute(name) = step else {
            continue;
        };
        match (
            attributes.get(name),
            blocks.and_then(|blocks| blocks.get(name)),
        ) {
            (Some(attribute), _) if attribute.write_only => return Ok(()),
            (Some(attribute), _) => match &attribute.kind {
                AttributeKind::Nested(_, inner) => {
                    attributes = inner;
                    blocks = None;
                }
                AttributeKind::Type(_) => break,
            },
            (None, Some(nested)) => {
                attributes = &nested.block.attributes;
                blocks = Some(&nested.block.blocks);
            }
            (None, None) => break,
        }
    }

    Err(Diagnostic::error(
        "specification.ephemeral",
        format!("an ephemeral value would be stored in `{path}`"),
    )
    .at(span, "")
    .with_help(
        "ephemeral values can only be used in provider configurations, other ephemeral resources \
         and write-only attributes",
    ))
}
