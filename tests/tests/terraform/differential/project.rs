//! A small project with one module. Every expression is a string, so any block can refer to any
//! earlier one.

use std::collections::BTreeMap;

/// Identifies a block through renames. A block refers only to those with smaller ids, so there are
/// no cycles.
pub type Id = usize;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Type {
    Builtin,
    Random,
    /// Each object has a file of its own, which shows whether it really exists.
    File,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Resource(Type),
    Data,
    Local,
    Call,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Repetition {
    Single,
    Count(usize),
    /// `count = var.size`
    Sized,
    /// `for_each = toset(var.keys)`
    Keyed,
}

/// An attribute, or what stands in for it in a kind of block.
#[derive(Clone, Copy)]
pub enum Attribute {
    Id,
    Input,
    Output,
}

#[derive(Clone)]
pub enum Expression {
    Literal(usize),
    Variable,
    /// `count.index` or `each.key`
    Key,
    /// An attribute of all instances of a block.
    All(Id, Attribute),
    /// The same, of the first instance if there is one.
    First(Id, Attribute),
    Joined(Box<[Expression; 2]>),
    /// Chosen by `var.size`.
    Either(Box<[Expression; 2]>),
}

/// What `ignore_changes` lists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Ignored {
    Nothing,
    Input,
    Triggers,
    All,
}

/// What an override file sets in a block.
#[derive(Clone)]
pub enum Override {
    Input(Expression),
    Count(usize),
    CreateBeforeDestroy(bool),
    Ignored(Ignored),
}

#[derive(Clone)]
pub struct Block {
    pub id: Id,
    pub kind: Kind,
    pub name: String,
    pub repetition: Repetition,
    pub input: Expression,
    pub triggers_replace: Option<Expression>,
    pub depends_on: Option<Id>,
    pub replace_triggered_by: Option<Id>,
    pub create_before_destroy: bool,
    pub ignored: Ignored,
    /// One for each override file.
    pub overrides: [Option<Override>; 2],
}

/// What an output makes of its string.
#[derive(Clone, Copy)]
pub enum Shape {
    Plain,
    List,
    Set,
    Object,
    /// Null for some values of `var.size`.
    Optional,
}

#[derive(Clone)]
pub struct Output {
    pub value: Expression,
    pub shape: Shape,
    pub sensitive: bool,
    pub overridden: Option<Expression>,
}

#[derive(Clone)]
pub enum Refactoring {
    Moved { from: String, to: String },
    Removed { from: String, destroy: bool },
}

#[derive(Clone, Default)]
pub struct Module {
    pub blocks: Vec<Block>,
    pub outputs: BTreeMap<&'static str, Output>,
    /// These stay for good.
    pub refactorings: Vec<Refactoring>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Providers {
    /// Only `terraform_data`, which is several times faster.
    #[default]
    Builtin,
    /// The peer runs HashiCorp's `random` and `local`, and pravo its own.
    Bundled,
    /// Both run HashiCorp's.
    Original,
}

#[derive(Clone, Default)]
pub struct Project {
    pub providers: Providers,
    /// The root, and the module that it calls.
    pub modules: [Module; 2],
    pub size: usize,
    pub keys: Vec<&'static str>,
    pub word: usize,
    /// The output of the state that the data sources read.
    pub remote_output: Option<usize>,
    pub ids: usize,
}

impl Project {
    pub fn is_empty(&self) -> bool {
        self.ids == 0
    }

    pub fn has_block_without_instances(&self) -> bool {
        self.blocks().any(|block| {
            let overridden = block
                .overrides
                .iter()
                .rev()
                .find_map(|setting| match setting {
                    Some(Override::Count(count)) => Some(*count),
                    _ => None,
                });
            match block.repetition {
                Repetition::Single => false,
                Repetition::Count(count) => overridden.unwrap_or(count) == 0,
                Repetition::Sized => overridden.unwrap_or(self.size) == 0,
                Repetition::Keyed => self.keys.is_empty(),
            }
        })
    }

    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.modules.iter().flat_map(|module| &module.blocks)
    }
}

impl Module {
    pub fn find(&self, id: Id) -> Option<&Block> {
        self.blocks.iter().find(|block| block.id == id)
    }
}

impl Type {
    pub fn name(self) -> &'static str {
        match self {
            Self::Builtin => "terraform_data",
            Self::Random => "random_uuid",
            Self::File => "local_file",
        }
    }
}

impl Block {
    pub fn address(&self) -> String {
        let prefix = match self.kind {
            Kind::Resource(of) => of.name(),
            Kind::Data => "data.terraform_remote_state",
            Kind::Local => "local",
            Kind::Call => "module",
        };
        format!("{prefix}.{}", self.name)
    }

    /// The address of the first instance, which need not exist.
    pub fn first_instance(&self) -> String {
        let key = match self.repetition {
            Repetition::Single => "",
            Repetition::Count(_) | Repetition::Sized => "[0]",
            Repetition::Keyed => "[\"a\"]",
        };
        self.address() + key
    }

    pub fn is_resource(&self) -> bool {
        matches!(self.kind, Kind::Resource(_))
    }

    pub fn has_objects(&self) -> bool {
        self.is_resource() || self.kind == Kind::Call
    }
}
