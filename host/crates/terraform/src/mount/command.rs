//! Evaluates the arguments of a `local-exec` provisioner for one object, apart from its mount.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap, codes};
use pravo_hcl::eval::{Evaluator, Scope};
use pravo_hcl::syntax::Reference;
use pravo_hcl::types::Type;
use pravo_hcl::value::{Name, Value};
use pravo_model::front_end::Purpose;
use pravo_model::front_end::provisioner::{Command, Owner, Stage, Template, Visibility};
use pravo_model::{Address, Path, Segment};

use super::Setup;
use super::evaluation::built_in;
use super::expansion::BlockInstance;
use super::graph::NodeItem;
use super::host::ModuleHost;
use super::objects::{EmittedInstance, object};
use super::references::referenced_item;
use crate::address::{Key, ResourceName};
use crate::config::{Expr, Module};
use crate::dynamic::DynamicTypes;
use crate::remote_state::Secrets;
use crate::values::{MarkedPaths, hcl_type, to_model};

const SHELL: [&str; 2] = ["/bin/sh", "-c"];

/// A `local-exec` provisioner of one object, with all that is needed to evaluate it later.
pub(super) struct CommandTemplate {
    pub(super) setup: Arc<Setup>,
    pub(super) module: Arc<Module>,
    /// `path.module`.
    pub(super) directory: String,
    pub(super) download: Option<PathBuf>,
    pub(super) resource: ResourceName,
    pub(super) arguments: BTreeMap<Name, Expr>,
    pub(super) instance: Arc<ProvisionedObject>,
}

/// What is known about an object besides its attributes.
pub(super) enum ProvisionedObject {
    /// It is created from a body.
    Declared {
        /// `count` or `each`.
        binding: Option<(Name, Value)>,
        /// What its provisioners refer to, except for its own block.
        values: Arc<HashMap<NodeItem, Value>>,
        types: DynamicTypes,
    },
    /// It is destroyed, and its address has its key.
    Recorded,
    /// It is destroyed before a `moved` block has given it its new key.
    Moving,
}

impl Template for CommandTemplate {
    fn evaluate(&self, owner: &Owner<'_>, stage: Stage) -> Result<Option<Command>, Diagnostic> {
        // An earlier command may write the files that this one reads.
        let files = match stage {
            Stage::Plan => self.setup.files.all_pending(),
            Stage::Apply => self.setup.files.afresh(),
        };
        let mut sources = SourceMap::new();
        let mut purpose = self.setup.purpose.clone();
        purpose.is_apply = stage == Stage::Apply;
        let host = ModuleHost {
            files: &files,
            current: OnceCell::new(),
            memory: &self.setup.memory,
            purpose: &purpose,
            download: self.download.as_deref(),
            generation: 0,
            sources: RefCell::new(&mut sources),
            templates: RefCell::default(),
        };
        let names = CommandNames {
            template: self,
            evaluator: &Evaluator::new(&host, self.setup.limits),
            purpose: &purpose,
            own: self.own_value(owner),
            binding: self.binding(owner.address),
            refusal: Cell::default(),
        };
        names.command()
    }

    fn operands(&self) -> HashSet<(pravo_model::Value, Vec<Path>)> {
        let ProvisionedObject::Declared {
            binding, values, ..
        } = &*self.instance
        else {
            return HashSet::new();
        };
        let operand = |value| {
            let mut marked = MarkedPaths::default();
            let value = to_model(value, &mut Path::root(), &mut marked);
            (
                value.unwrap_or(pravo_model::Value::Unknown),
                marked.ephemeral,
            )
        };
        values
            .values()
            .chain(binding.iter().map(|(_, value)| value))
            .map(operand)
            .collect()
    }
}

impl CommandTemplate {
    /// The value of `self`.
    fn own_value(&self, owner: &Owner<'_>) -> Value {
        let emitted = EmittedInstance {
            address: owner.address.clone(),
            sensitive: owner.sensitive.to_vec(),
            concealed: Vec::new(),
            types: match &*self.instance {
                ProvisionedObject::Declared { types, .. } => types.clone(),
                ProvisionedObject::Recorded | ProvisionedObject::Moving => DynamicTypes::new(),
            },
        };
        let ty = hcl_type(&owner.schema.block.value_type());
        object(
            owner.schema,
            &ty,
            &self.resource,
            &emitted,
            owner.value,
            Secrets::Marked,
            &self.setup.memory,
        )
    }

    /// The name and the value of `count` or `each` for the object at `address`, if it has one.
    fn binding(&self, address: &Address) -> Option<(Name, Value)> {
        match &*self.instance {
            ProvisionedObject::Declared { binding, .. } => binding.clone(),
            ProvisionedObject::Moving => None,
            ProvisionedObject::Recorded => {
                let segments = address.segments();
                let (last, block) = segments.split_last()?;
                let key = match last {
                    // An object without a key becomes the first one when its block gets `count`.
                    _ if !block.ends_with(&self.resource.segments().collect::<Vec<_>>()) => {
                        Key::Index(0)
                    }
                    Segment::Index(index) => Key::Index(*index),
                    Segment::Field(name) => Key::Name(name.as_str().into()),
                    Segment::Hidden(..) => return None,
                };
                BlockInstance::of_key(key).binding
            }
        }
    }
}

/// The names that the arguments of a provisioner can use.
struct CommandNames<'a> {
    template: &'a CommandTemplate,
    evaluator: &'a Evaluator<'a>,
    purpose: &'a Purpose,
    /// `self`.
    own: Value,
    binding: Option<(Name, Value)>,
    /// An error that `try` must not hide.
    refusal: Cell<Option<Diagnostic>>,
}

impl CommandNames<'_> {
    /// Evaluates the provisioner's arguments to a command. Returns `None` if any of them is
    /// unknown.
    fn command(&self) -> Result<Option<Command>, Diagnostic> {
        let arguments = [
            self.argument("command")?,
            self.argument("interpreter")?,
            self.argument("working_dir")?,
            self.argument("environment")?,
            self.argument("quiet")?,
        ];
        if !arguments.iter().all(Value::is_wholly_known) {
            return Ok(None);
        }

        let [text, interpreter, directory, environment, quiet] = &arguments;
        let string = |value: &Value| value.as_str().map(str::to_owned);
        let variables = environment
            .as_mapping()
            .into_iter()
            .flat_map(|all| all.iter());
        Ok(Some(Command {
            interpreter: match interpreter.as_sequence() {
                None | Some([]) => SHELL.map(str::to_owned).into(),
                Some(words) => words.iter().filter_map(string).collect(),
            },
            text: string(text).unwrap_or_default(),
            directory: string(directory).unwrap_or_else(|| ".".to_owned()),
            environment: variables
                .filter_map(|(name, value)| Some((name.to_string(), string(value)?)))
                .collect(),
            visibility: if arguments.iter().any(|value| value.all_marks().any()) {
                Visibility::Nothing
            } else if quiet.as_bool() == Some(true) {
                Visibility::Output
            } else {
                Visibility::All
            },
        }))
    }

    fn argument(&self, name: &str) -> Result<Value, Diagnostic> {
        let ty = argument_type(name);
        let Some(expression) = self.template.arguments.get(name) else {
            return Ok(Value::null(ty));
        };
        let result = self.evaluator.evaluate(expression, self);
        let value = self
            .refusal
            .take()
            .map_or(result, Err)
            .map_err(|mut error| {
                // The labels may point into a template file, which is not among the conversation's
                // sources.
                error.labels.clear();
                error.at(expression.span, "")
            })?;
        self.evaluator.convert(&value, &ty, expression.span)
    }
}

impl Scope for CommandNames<'_> {
    /// Returns the value that a reference starts with, and how many of its steps that has used up.
    /// A creation-time provisioner reads the values that were captured with its body. Its own block
    /// is not among them, so without `count` or `for_each` that name stands for `self`.
    fn resolve(&self, reference: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        let CommandTemplate {
            setup,
            module,
            directory,
            instance,
            ..
        } = self.template;
        let error = |summary: &str, help: &str| {
            Err(Diagnostic::error(codes::TERRAFORM_REFERENCE, summary).with_help(help))
        };
        match (reference.root, &self.binding, &**instance) {
            ("self", ..) => Ok((self.own.clone(), 0)),
            ("path" | "terraform" | "tofu", ..) => {
                Ok((built_in(setup, self.purpose, directory, reference)?, 1))
            }
            (root, Some((name, value)), _) if *root == **name => Ok((value.clone(), 0)),
            (_, binding, ProvisionedObject::Declared { values, .. }) => {
                let (item, steps) = referenced_item(module, reference)?;
                match values.get(&item) {
                    Some(value) => Ok((value.clone(), steps)),
                    None if binding.is_none() => Ok((self.own.clone(), steps)),
                    None => error(
                        "a provisioner cannot refer to the instances of its own block",
                        "use `self`",
                    ),
                }
            }
            (.., ProvisionedObject::Recorded) => error(
                "its provisioner refers to a kind of key that the object does not have",
                "give the object such a key with a `moved` block, or change the provisioner",
            ),
            (.., ProvisionedObject::Moving) => error(
                "its provisioner refers to its key, which a `moved` block changes",
                "apply the move before you destroy the object",
            ),
        }
    }

    fn call(&self, name: &str, _: &[Value]) -> Option<Result<Value, String>> {
        name.starts_with("provider::").then(|| {
            let error = Diagnostic::error(
                codes::TERRAFORM_UNSUPPORTED,
                format!("`{name}` is not supported in a provisioner"),
            );
            self.refusal.set(Some(error.with_help(
                "call it in a local value, or in an argument of the resource",
            )));
            Ok(Value::untyped())
        })
    }
}

/// The type of an argument of `local-exec`.
pub(super) fn argument_type(name: &str) -> Type {
    match name {
        "command" | "working_dir" => Type::String,
        "interpreter" => Type::List(Type::String.into()),
        "environment" => Type::Map(Type::String.into()),
        "quiet" => Type::Bool,
        _ => Type::Dynamic,
    }
}
