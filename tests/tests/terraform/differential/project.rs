//! A small project with one module, and how it is written. Every expression is a string, so any
//! block can refer to any earlier one.

use std::fmt::Write as _;

/// Identifies a block through renames. A block refers only to those with smaller ids, so there are
/// no cycles.
pub type Id = usize;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Resource,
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

#[derive(Clone)]
pub enum Expression {
    Literal(usize),
    Variable,
    /// `count.index` or `each.key`
    Key,
    /// An attribute of all instances of a block.
    All(Id, &'static str),
    /// The same, of the first instance if there is one.
    First(Id, &'static str),
    Joined(Box<[Expression; 2]>),
    /// Chosen by `var.size`.
    Either(Box<[Expression; 2]>),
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
    pub ignores_input: bool,
}

#[derive(Clone, Default)]
pub struct Module {
    pub blocks: Vec<Block>,
    pub output: Option<Expression>,
    /// The `moved` and `removed` blocks, which stay for good.
    pub history: String,
}

#[derive(Clone, Default)]
pub struct Project {
    /// The root, and the module that it calls.
    pub modules: [Module; 2],
    pub size: usize,
    pub keys: Vec<&'static str>,
    pub word: usize,
    pub ids: usize,
}

pub type Files = Vec<(&'static str, String)>;

const VARIABLES: &str = "variable \"size\" { type = number }\nvariable \"keys\" { type = \
                         list(string) }\nvariable \"word\" { type = string }\n";
const OTHER_STATE: &str = r#"{"version": 4, "terraform_version": "1.0.0", "serial": 1, "lineage": "other", "outputs": {}, "resources": []}"#;

impl Project {
    pub fn is_empty(&self) -> bool {
        self.ids == 0
    }

    pub fn files(&self) -> Files {
        let [root, called] = &self.modules;
        let values = format!(
            "size = {}\nkeys = {:?}\nword = \"w{}\"\n",
            self.size, self.keys, self.word
        );
        vec![
            ("main.tf", root.text()),
            ("called/main.tf", called.text()),
            ("terraform.tfvars", values),
            ("other.json", OTHER_STATE.to_owned()),
        ]
    }
}

impl Block {
    pub fn address(&self) -> String {
        let prefix = match self.kind {
            Kind::Resource => "terraform_data",
            Kind::Data => "data.terraform_remote_state",
            Kind::Local => "local",
            Kind::Call => "module",
        };
        format!("{prefix}.{}", self.name)
    }

    /// The path to an attribute, or to what stands in for it in this kind of block.
    fn selector(&self, attribute: &str) -> String {
        match self.kind {
            Kind::Resource => format!(".{attribute}"),
            Kind::Data => ".outputs.value".to_owned(),
            Kind::Local => String::new(),
            Kind::Call => ".value".to_owned(),
        }
    }
}

impl Module {
    fn find(&self, id: Id) -> Option<&Block> {
        self.blocks.iter().find(|block| block.id == id)
    }

    fn text(&self) -> String {
        let output = self.output.as_ref().map_or_else(
            || "\"\"".to_owned(),
            |value| self.expression(value, Repetition::Single),
        );
        let blocks: String = self.blocks.iter().map(|block| self.block(block)).collect();
        format!(
            "{VARIABLES}{blocks}{}output \"value\" {{ value = {output} }}\n",
            self.history
        )
    }

    fn block(&self, block: &Block) -> String {
        let (name, input) = (&block.name, self.expression(&block.input, block.repetition));
        let mut text = match block.kind {
            Kind::Local => return format!("locals {{ {name} = {input} }}\n"),
            Kind::Resource => format!(
                "resource \"terraform_data\" \"{name}\" {{\n  input = {input}\n{}",
                self.lifecycle(block)
            ),
            Kind::Call => format!(
                "module \"{name}\" {{\n  source = \"./called\"\n  size = var.size\n  keys = \
                 var.keys\n  word = {input}\n"
            ),
            Kind::Data => format!(
                "data \"terraform_remote_state\" \"{name}\" {{\n  backend = \"local\"\n  config = \
                 {{ path = \"other.json\" }}\n  defaults = {{ value = {input} }}\n"
            ),
        };
        match block.repetition {
            Repetition::Single => {}
            Repetition::Count(count) => writeln!(text, "  count = {count}").unwrap(),
            Repetition::Sized => text += "  count = var.size\n",
            Repetition::Keyed => text += "  for_each = toset(var.keys)\n",
        }
        if let Some(other) = block.depends_on.and_then(|id| self.find(id)) {
            writeln!(text, "  depends_on = [{}]", other.address()).unwrap();
        }
        text + "}\n"
    }

    fn lifecycle(&self, block: &Block) -> String {
        let triggers = block.triggers_replace.as_ref().map_or_else(
            || "null".to_owned(),
            |value| self.expression(value, block.repetition),
        );
        let source = block
            .replace_triggered_by
            .and_then(|id| self.find(id))
            .filter(|source| source.kind == Kind::Resource);
        format!(
            "  triggers_replace = {triggers}\n  lifecycle {{\n    create_before_destroy = {}\n    \
             ignore_changes = [{}]\n    replace_triggered_by = [{}]\n  }}\n",
            block.create_before_destroy,
            if block.ignores_input { "input" } else { "" },
            source
                .filter(|source| source.repetition == Repetition::Single)
                .map(Block::address)
                .unwrap_or_default(),
        )
    }

    fn expression(&self, expression: &Expression, within: Repetition) -> String {
        let both = |pair: &[Expression; 2]| pair.each_ref().map(|one| self.expression(one, within));
        match expression {
            Expression::Literal(number) => format!("\"v{number}\""),
            Expression::Variable => "var.word".to_owned(),
            Expression::Key if within == Repetition::Single => "\"single\"".to_owned(),
            Expression::Key if within == Repetition::Keyed => "each.key".to_owned(),
            Expression::Key => "\"n${count.index}\"".to_owned(),
            Expression::All(id, attribute) | Expression::First(id, attribute) => {
                let Some(block) = self.find(*id) else {
                    return "\"gone\"".to_owned();
                };
                let (address, selector) = (block.address(), block.selector(attribute));
                match (expression, block.repetition) {
                    (_, Repetition::Single) => format!("{address}{selector}"),
                    (Expression::All(..), Repetition::Keyed) => {
                        format!("join(\",\", [for one in {address} : one{selector}])")
                    }
                    (Expression::All(..), _) => format!("join(\",\", {address}[*]{selector})"),
                    (_, Repetition::Keyed) => format!("try({address}[\"a\"]{selector}, \"none\")"),
                    _ => format!("try({address}[0]{selector}, \"none\")"),
                }
            }
            Expression::Joined(pair) => format!("\"${{{}}}\"", both(pair).join("}+${")),
            Expression::Either(pair) => format!("(var.size > 1 ? {})", both(pair).join(" : ")),
        }
    }
}
