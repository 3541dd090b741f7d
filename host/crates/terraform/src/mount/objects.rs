//! The value of a block: the engine is asked for each of its objects as a whole.
//!
//! Its marks are derived as Terraform does, from the schema and the body. Whatever else the engine
//! hides in the object is concealed: a copy of a secret, or a value that was recorded as sensitive.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use pravo_hcl::types::Type;
use pravo_hcl::value::{Marks, Value};
use pravo_model::schema::{
    Attribute, AttributeKind, Block, Nesting, ProviderSchema, ResourceSchema, fill_blocks,
};
use pravo_model::specification::{Answer, Kind, QuestionKind};
use pravo_model::{self as model, Address, Path, PathStep};

use super::expansion::combined;
use super::graph::{NodeId, NodeItem, NodeResult, NodeStop};
use super::modules::ModuleId;
use super::references::Edges;
use super::resources::about;
use super::{Mount, OpenQuestion, Trace, Traced, Turn, declared};
use crate::address::ResourceName;
use crate::certificates;
use crate::config::Resource;
use crate::dynamic::{DATA, DynamicTypes, of_object, refined};
use crate::files;
use crate::memory::Memory;
use crate::remote_state::{self, Secrets};
use crate::values::{from_model, hcl_type};

/// An instance whose body the engine has.
pub(super) struct EmittedInstance {
    pub(super) address: Address,
    /// The sensitive paths of the body.
    pub(super) sensitive: Vec<Path>,
    /// The paths that the engine hides in the object.
    pub(super) concealed: Vec<Path>,
    pub(super) types: DynamicTypes,
}

#[derive(Default)]
pub(super) struct Objects {
    /// By the node that has emitted them.
    blocks: HashMap<NodeId, (Arc<ProviderSchema>, Vec<EmittedInstance>)>,
    /// By the node that has asked, with the answer and its marks for each instance.
    answers: HashMap<NodeId, Vec<(Answer, Vec<Path>)>>,
}

impl Objects {
    pub(super) fn add(
        &mut self,
        block: NodeId,
        schema: Arc<ProviderSchema>,
        instances: Vec<EmittedInstance>,
    ) {
        self.blocks.insert(block, (schema, instances));
    }

    pub(super) fn emitted(&self, block: NodeId) -> &[EmittedInstance] {
        self.blocks
            .get(&block)
            .map_or(&[], |(_, instances)| instances)
    }

    pub(super) fn object_type(&self, block: NodeId, name: &ResourceName) -> Option<model::Type> {
        let (provider, _) = self.blocks.get(&block)?;
        Some(provider.get(name.kind, &name.type_name)?.block.value_type())
    }

    pub(super) fn answer(&mut self, asker: NodeId, index: usize, answer: Answer, marks: &[Path]) {
        if let Some(entry) = self
            .answers
            .get_mut(&asker)
            .and_then(|answers| answers.get_mut(index))
        {
            *entry = (answer, marks.to_vec());
        }
    }

    pub(super) fn take_answers(&mut self, asker: NodeId) -> Vec<(Answer, Vec<Path>)> {
        self.answers.remove(&asker).unwrap_or_default()
    }

    /// The values of the instances of a block, from the answers that a node has received.
    fn values(
        &self,
        asker: NodeId,
        block: NodeId,
        name: &ResourceName,
        secrets: Secrets,
        memory: &Memory,
    ) -> Vec<Value> {
        let Some(((provider, instances), answers)) =
            self.blocks.get(&block).zip(self.answers.get(&asker))
        else {
            return Vec::new();
        };
        let Some(schema) = provider.get(name.kind, &name.type_name) else {
            return Vec::new();
        };
        let ty = hcl_type(&schema.block.value_type());
        instances
            .iter()
            .zip(answers)
            .map(|(instance, (answer, _))| {
                let value = match answer {
                    Answer::Known { value, .. } => value,
                    _ => &model::Value::Unknown,
                };
                object(schema, &ty, name, instance, value, secrets, memory)
            })
            .collect()
    }
}

impl Mount {
    /// Evaluates the node for the value of a block: asks the engine for the object of each
    /// instance, checks the postconditions, and combines the objects.
    ///
    /// This runs again from the start after each wait. The answers must therefore stay stored until
    /// the postconditions are evaluated, which may wait for a provider function. The instances, the
    /// emitted bodies and the answers are all in the same order. The value is unknown if the
    /// block's instances are.
    pub(super) fn objects(
        &mut self,
        id: NodeId,
        module: ModuleId,
        name: &ResourceName,
        turn: &mut Turn<'_>,
    ) -> NodeResult {
        let declarations = self.declarations(module);
        let resource = declared(&declarations.resources, name)?;
        if self.setup.is_validation {
            return self.unknown_objects((id, module), resource, turn);
        }

        let postconditions = if self.provisions() {
            &resource.lifecycle.postconditions[..]
        } else {
            &[]
        };
        let block = self
            .graph
            .need_one(id, module, NodeItem::Resource(name.clone()))?;
        let read = self.graph.need_trace(
            id,
            Edges::new(module, &declarations)
                .conditions(postconditions)
                .items,
        )?;
        let trace = Trace::union([&self.graph.trace(block), &read]);
        let Some(repeats) = self.known_repeats(block).cloned() else {
            return Ok(trace.into());
        };

        let owners = self
            .objects
            .emitted(block)
            .iter()
            .map(|instance| instance.address.clone());
        self.ask_for_objects(id, owners.collect(), turn)?;
        self.apply_answers(id, block, resource);

        let secrets = if self.inventory.is_some() {
            Secrets::Unmarked
        } else {
            Secrets::Marked
        };
        let values = self
            .objects
            .values(id, block, name, secrets, &self.setup.memory);

        if !postconditions.is_empty() {
            self.evaluate(id, module, turn, |names| {
                for ((repeat, value), instance) in repeats
                    .iter()
                    .zip(&values)
                    .zip(names.mount.objects.emitted(block))
                    .filter(|(_, instance)| names.mount.checks([&instance.address]))
                {
                    let names = names.with(
                        repeat
                            .binding
                            .clone()
                            .into_iter()
                            .chain([("self".into(), value.clone())]),
                    );
                    names
                        .require(postconditions, &"a postcondition has failed")
                        .map_err(|error| about(&instance.address, error))?;
                }
                Ok(())
            })?;
        }

        if self
            .objects
            .answers
            .remove(&id)
            .is_some_and(|answers| has_failure(&answers))
        {
            self.graph.note_failure(id);
        }

        self.trace_objects(
            (id, module),
            (block, &resource.repetition),
            postconditions,
            &values,
            turn,
        );
        let absent = || {
            self.schema_of(&declarations, resource)
                .map_or(Type::Dynamic, |schema| hcl_type(&schema.block.value_type()))
        };
        Ok(Traced {
            value: combined(&resource.repetition, repeats.iter().zip(values), absent),
            trace,
        })
    }

    /// Gives a block's instances the types and the marks of their objects.
    fn apply_answers(&mut self, asker: NodeId, block: NodeId, resource: &Resource) {
        let instances = self
            .objects
            .blocks
            .get_mut(&block)
            .into_iter()
            .flat_map(|(_, instances)| instances);
        for (instance, (answer, marks)) in
            instances.zip(self.objects.answers.get(&asker).into_iter().flatten())
        {
            instance.concealed.clone_from(marks);
            if let Answer::Known { value, .. } = answer {
                instance.types = of_object(resource, value, &instance.types, &self.setup.memory);
            }
        }
        self.update_inventory(|inventory| {
            for instance in self.objects.emitted(block) {
                if let Some(listed) = inventory.resources.get_mut(&instance.address) {
                    listed.types.clone_from(&instance.types);
                }
            }
        });
    }

    /// In an apply, makes a node that reads files wait for every resource that it depends on, even
    /// without reading the resource. Such a resource may yet write a file whose name the plan did
    /// not know. `may_call` says whether the node calls any of the given functions.
    pub(super) fn await_writers(
        &mut self,
        (id, module): (NodeId, ModuleId),
        trace: &Trace,
        may_call: impl FnOnce(&[&str]) -> bool,
        turn: &mut Turn<'_>,
    ) -> NodeResult<()> {
        if !self.setup.purpose.is_apply || !may_call(&files::FUNCTIONS) {
            return Ok(());
        }
        let earlier = Trace::union([trace, &self.modules.get(module).depends_on]);
        let owners = earlier.ancestors.union(&earlier.resources);
        self.ask_for_objects(id, owners.iter().cloned().collect(), turn)?;
        if self
            .objects
            .answers
            .get_mut(&id)
            .is_some_and(|answers| has_failure(&std::mem::take(answers)))
        {
            self.graph.note_failure(id);
        }
        Ok(())
    }

    /// Asks the engine for the objects at `owners`, and makes the node wait. Returns `Ok` if the
    /// node has asked before, which means that the answers are there.
    pub(super) fn ask_for_objects(
        &mut self,
        id: NodeId,
        owners: Vec<Address>,
        turn: &mut Turn<'_>,
    ) -> NodeResult<()> {
        if self.objects.answers.contains_key(&id) || owners.is_empty() {
            return Ok(());
        }
        self.objects
            .answers
            .insert(id, vec![(Answer::Failed, Vec::new()); owners.len()]);
        for (index, owner) in owners.into_iter().enumerate() {
            self.graph.hold(id);
            self.ask(
                QuestionKind::Attribute {
                    owner,
                    path: Path::root(),
                },
                OpenQuestion::Object(id, index),
                turn,
            );
        }
        Err(NodeStop::Waiting)
    }
}

fn has_failure(answers: &[(Answer, Vec<Path>)]) -> bool {
    answers.iter().any(|(answer, _)| *answer == Answer::Failed)
}

/// Converts the engine's `value` for one instance to what expressions see: an object of the type
/// `ty`, with its marks.
pub(super) fn object(
    schema: &ResourceSchema,
    ty: &Type,
    name: &ResourceName,
    instance: &EmittedInstance,
    value: &model::Value,
    secrets: Secrets,
    memory: &Memory,
) -> Value {
    let mut value = match value {
        model::Value::Map(_) => value.clone(),
        // Each attribute is unknown on its own, so that a sensitive one does not mark the others.
        _ => model::Value::object(
            schema
                .block
                .attributes
                .keys()
                .chain(schema.block.blocks.keys())
                .map(|name| (name.clone(), model::Value::Unknown)),
        ),
    };

    if *name.type_name == *certificates::TYPE_NAME {
        certificates::correct_id(&mut value, memory);
    }
    fill_blocks(&mut value, &schema.block);

    let mut sensitive = [instance.sensitive.clone(), schema.sensitive_by_rule(&value)].concat();
    find_sensitive_in_block(&schema.block, &value, &Path::root(), &mut sensitive);
    let mut marked: Vec<_> = sensitive
        .into_iter()
        .map(|path| (path, Marks::SENSITIVE))
        .collect();
    if name.kind == Kind::Ephemeral {
        marked.push((Path::root(), Marks::EPHEMERAL));
    }
    if secrets == Secrets::Marked && !instance.concealed.is_empty() {
        // Code that passes a checksum on means to show it. Concealing it would make an output
        // sensitive that Terraform stores as an ordinary one.
        let checksums = pravo_secrets::checksum_attributes(&value, &[Path::root()]);
        marked.extend(
            instance
                .concealed
                .iter()
                .filter(|path| !checksums.contains(path))
                .map(|path| (path.clone(), Marks::CONCEALED)),
        );
    }

    let object = from_model(&value, &refined(ty, &value, &instance.types), &marked);
    if *name.type_name == *remote_state::TYPE_NAME {
        remote_state::object(&object, &value, secrets)
    } else if *name.type_name == *DATA {
        data_object(object, value.attribute("id").is_unknown(), memory)
    } else {
        object
    }
}

/// Adjusts a `terraform_data` object to what it is in the program that the project follows.
/// `is_new` says that its ID is not known yet.
fn data_object(object: Value, is_new: bool, memory: &Memory) -> Value {
    let has_store = memory.peer().has_data_store();
    if !is_new && !has_store {
        return object;
    }
    let Some(mut attributes) = object.as_mapping().cloned() else {
        return object;
    };
    // Terraform knows that the ID will not be null, and a `count` may rely on that.
    if is_new {
        attributes.insert("id".into(), Value::unknown_not_null(Type::String));
    }
    // The block is not supported, but a trigger or an output may hold the whole object.
    if has_store {
        let values = ["input", "output", "sensitive_output", "version"]
            .map(|name| (name.into(), Type::Dynamic));
        let flags = ["replace", "sensitive"].map(|name| (name.into(), Type::Bool));
        let ty = Type::object(values.into_iter().chain(flags));
        attributes.insert("store".into(), Value::null(ty));
    }
    Value::object(attributes).marked(object.marks())
}

/// Collects the paths that the schema declares sensitive.
fn find_sensitive_in_block(
    block: &Block,
    value: &model::Value,
    path: &Path,
    found: &mut Vec<Path>,
) {
    find_sensitive_in_attributes(&block.attributes, value, path, found);
    for (name, nested) in &block.blocks {
        for (path, element) in elements(nested.nesting, value.attribute(name), path, name) {
            find_sensitive_in_block(&nested.block, element, &path, found);
        }
    }
}

fn find_sensitive_in_attributes(
    attributes: &BTreeMap<model::Name, Attribute>,
    value: &model::Value,
    path: &Path,
    found: &mut Vec<Path>,
) {
    for (name, attribute) in attributes {
        if attribute.sensitive {
            found.push(path.then(PathStep::Attribute(name.clone())));
        } else if let AttributeKind::Nested(nesting, inner) = &attribute.kind {
            for (path, element) in elements(*nesting, value.attribute(name), path, name) {
                find_sensitive_in_attributes(inner, element, &path, found);
            }
        }
    }
}

/// The objects in the member `name` of the object at `parent`, with their paths.
fn elements<'v>(
    nesting: Nesting,
    value: &'v model::Value,
    parent: &Path,
    name: &model::Name,
) -> Vec<(Path, &'v model::Value)> {
    let path = || parent.then(PathStep::Attribute(name.clone()));
    match (nesting, value) {
        (Nesting::Map, model::Value::Map(entries)) => entries
            .iter()
            .map(|(key, entry)| (path().then(PathStep::Key(key.clone())), entry))
            .collect(),
        (_, model::Value::List(elements)) => (0..)
            .zip(elements)
            .map(|(index, element)| (path().then(PathStep::Index(index)), element))
            .collect(),
        (_, model::Value::Map(_)) => vec![(path(), value)],
        _ => Vec::new(),
    }
}
