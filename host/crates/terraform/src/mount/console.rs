//! Evaluates one expression of the console in a project.
//!
//! As in Terraform, a resource is what the state has of it, whatever its block says now. So no body
//! is emitted, and nothing is evaluated that the expression does not need.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Mutex, PoisonError};

use pravo_diag::Diagnostic;
use pravo_hcl::syntax::{Expression, ExpressionKind, parse_expression};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Marks, Value};
use pravo_model::front_end::Purpose;
use pravo_model::specification::{Answer, Kind};
use pravo_model::{self as model, Address, Path, Segment};

use super::graph::{NodeId, NodeItem, NodeResult};
use super::modules::ModuleId;
use super::objects::{EmittedInstance, object};
use super::references::Edges;
use super::resources::unknown_type;
use super::usage::{MAXIMUM_INSTANCES, too_many};
use super::{Mount, Trace, Traced, Turn, declared};
use crate::address::{Key, ResourceName};
use crate::config::{Repetition, Resource};
use crate::dynamic::{DATA_ARGUMENTS, with_copies};
use crate::remote_state::Secrets;
use crate::values::hcl_type;

/// What an entry of the console gives.
#[derive(Clone, Debug)]
pub enum Evaluated {
    Value(Value),
    /// From `type(…)`, which only the console has.
    Type(Type),
}

/// An expression, and its result once a conversation has ended.
pub struct Entry {
    text: String,
    recorded: HashSet<Address>,
    /// The last steps of the recorded addresses, by what comes before them.
    keys: HashMap<Vec<Segment>, BTreeSet<Key>>,
    result: Mutex<Option<Evaluated>>,
}

impl Entry {
    /// `recorded` are the addresses in the state.
    pub fn new(text: &str, recorded: HashSet<Address>) -> Self {
        let mut keys = HashMap::<_, BTreeSet<_>>::new();
        for address in &recorded {
            let mut segments = address.segments();
            let key = match segments.pop() {
                Some(Segment::Index(index)) => Key::Index(index),
                Some(Segment::Field(name)) => Key::Name(name.as_str().into()),
                _ => continue,
            };
            keys.entry(segments).or_default().insert(key);
        }
        Self {
            text: text.to_owned(),
            recorded,
            keys,
            result: Mutex::default(),
        }
    }

    pub fn result(&self) -> Option<Evaluated> {
        let result = self.result.lock().unwrap_or_else(PoisonError::into_inner);
        result.clone()
    }

    /// The recorded instances that fit a block, whose addresses start with `prefix`.
    fn instances(
        &self,
        prefix: &[Segment],
        repetition: &Repetition,
    ) -> Vec<(Option<Key>, Address)> {
        let fits = |key: &Option<Key>| {
            matches!(
                (repetition, key),
                (Repetition::Count(_), Some(Key::Index(_)))
                    | (Repetition::ForEach(_), Some(Key::Name(_)))
            ) || key.is_none()
        };
        let with_address = |key: Option<Key>| {
            let last: Vec<_> = key.iter().map(Key::segment).collect();
            let address = Address::from_segments(&[prefix, &last].concat()).ok()?;
            self.recorded.contains(&address).then_some((key, address))
        };
        let keys = self.keys.get(prefix).into_iter().flatten().cloned();
        let candidates = [None].into_iter().chain(keys.map(Some));
        candidates.filter(fits).filter_map(with_address).collect()
    }
}

/// An entry that is being evaluated.
pub(super) struct Console {
    entry: Arc<Entry>,
    expression: Option<Arc<Expression>>,
    /// The purpose of an apply, so that functions may use the time and random numbers.
    pub(super) purpose: Purpose,
}

impl Mount {
    /// A mount that evaluates only this entry, and the outputs that are asked for.
    pub fn for_console(setup: super::Setup, entry: Arc<Entry>) -> Self {
        let mut purpose = setup.purpose.clone();
        purpose.is_apply = true;
        let mut mount = Self::unstarted(setup);
        mount.console = Some(Console {
            entry,
            expression: None,
            purpose,
        });
        mount.graph.want(ModuleId::TOP, NodeItem::Entry);
        mount
    }

    /// Evaluates the console's expression, and stores the result in its [`Entry`].
    pub(super) fn entry(&mut self, id: NodeId, turn: &mut Turn<'_>) -> NodeResult {
        let Some(console) = &mut self.console else {
            return Ok(Trace::default().into());
        };
        let entry = console.entry.clone();
        let whole = match &console.expression {
            Some(parsed) => parsed.clone(),
            None => {
                let file = turn.sources.add("<console-input>", entry.text.as_str());
                let parsed = parse_expression(file, &entry.text)?;
                console.expression.insert(parsed.into()).clone()
            }
        };

        let typed = argument_of_type(&whole);
        let expression = typed.unwrap_or(&whole);
        let declarations = self.declarations(ModuleId::TOP);
        let edges = Edges::new(ModuleId::TOP, &declarations).expression(expression);
        let trace = self.graph.need_trace(id, edges.items)?;
        let value = self.evaluate(id, ModuleId::TOP, turn, |names| names.value(expression))?;
        *entry.result.lock().unwrap_or_else(PoisonError::into_inner) = Some(match typed {
            Some(_) => Evaluated::Type(value.ty().clone()),
            None => Evaluated::Value(value),
        });
        Ok(trace.into())
    }

    /// The value of a block, from its records.
    pub(super) fn recorded_objects(
        &mut self,
        id: NodeId,
        module: ModuleId,
        name: &ResourceName,
        turn: &mut Turn<'_>,
    ) -> NodeResult {
        let declarations = self.declarations(module);
        let resource = declared(&declarations.resources, name)?;
        let prefix = self.prefix(module, name.segments());
        let instances = self.console.as_ref().map_or_else(Vec::new, |console| {
            console.entry.instances(&prefix, &resource.repetition)
        });
        let owners = instances.iter().map(|(_, address)| address.clone());
        self.ask_for_objects(id, owners.collect(), turn)?;
        let answers = self.objects.take_answers(id);
        let mut objects = Vec::new();
        for ((key, address), answer) in instances.into_iter().zip(answers) {
            objects.push((
                key,
                self.recorded_object(module, resource, address, answer)?,
            ));
        }

        let value = match Address::from_segments(&prefix) {
            _ if name.kind == Kind::Ephemeral => Value::untyped().marked(Marks::EPHEMERAL),
            Ok(address)
                if objects.is_empty() && matches!(resource.repetition, Repetition::Single) =>
            {
                self.recorded_object(module, resource, address, (Answer::Failed, Vec::new()))?
            }
            _ => combined(&resource.repetition, objects)?,
        };
        Ok(Traced {
            value,
            trace: Trace::default(),
        })
    }

    /// Converts the engine's answer about one record to a value. Without a known answer, each
    /// attribute is unknown.
    fn recorded_object(
        &self,
        module: ModuleId,
        resource: &Resource,
        address: Address,
        (answer, concealed): (Answer, Vec<Path>),
    ) -> Result<Value, Diagnostic> {
        let schema = self
            .schema_of(&self.declarations(module), resource)
            .ok_or_else(|| unknown_type(resource, None))?;
        let value = match answer {
            Answer::Known { value, .. } => value,
            _ => model::Value::Unknown,
        };
        let memory = &self.setup.memory;
        let stored = DATA_ARGUMENTS.into_iter().filter_map(|name| {
            let ty = memory.stored_type(value.attribute("id").as_str()?, name)?;
            Some((name.into(), ty))
        });
        let instance = EmittedInstance {
            address,
            sensitive: Vec::new(),
            concealed,
            types: with_copies(stored.collect(), &resource.name.type_name),
        };
        let ty = hcl_type(&schema.block.value_type());
        let name = &resource.name;
        Ok(object(
            schema,
            &ty,
            name,
            &instance,
            &value,
            Secrets::Marked,
            memory,
        ))
    }
}

/// The value of a block with these objects, which are in the order of their keys.
///
/// Indexes that the state lacks are filled with unknown values, so that later objects keep their
/// positions. A block without objects is unknown, or null if it has `enabled`.
fn combined(
    repetition: &Repetition,
    objects: Vec<(Option<Key>, Value)>,
) -> Result<Value, Diagnostic> {
    let mut elements = Vec::new();
    let mut entries = pravo_hcl::value::Entries::new();
    for (key, object) in objects {
        match (key, repetition) {
            // An apply would move it to the first index.
            (None, Repetition::Count(_)) => elements.push(object),
            (None, Repetition::ForEach(_)) => {}
            (None, _) => return Ok(object),
            (Some(Key::Name(name)), _) => _ = entries.insert(name, object),
            (Some(Key::Index(index)), _) => {
                let index = usize::try_from(index).ok();
                let index = index.filter(|index| *index < MAXIMUM_INSTANCES);
                elements.resize(index.ok_or_else(too_many)?, Value::untyped());
                elements.push(object);
            }
        }
    }
    Ok(match (elements.is_empty(), entries.is_empty()) {
        (true, true) if matches!(repetition, Repetition::Enabled(_)) => Value::null(Type::Dynamic),
        (true, true) => Value::untyped(),
        (true, false) => Value::object(entries),
        (false, _) => Value::tuple(elements),
    })
}

/// The argument of `expression`, if that is a call of `type(…)`.
fn argument_of_type(expression: &Expression) -> Option<&Expression> {
    let ExpressionKind::Call(call) = &expression.kind else {
        return None;
    };
    match call.arguments.as_slice() {
        [argument] if &*call.name == "type" && !call.expands => Some(argument),
        _ => None,
    }
}
