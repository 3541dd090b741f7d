//! How a project is written.

use serde_json::json;

use super::project::{
    Attribute, Block, Expression, Ignored, Kind, Module, Output, Override, Project, Providers,
    Refactoring, Repetition, Shape, Type,
};

pub type Files = Vec<(String, String)>;

/// In the order in which they are merged.
const OVERRIDE_FILES: [&str; 2] = ["a_override.tf", "override.tf"];
const VARIABLES: &str = r#"variable "size" { type = number }
variable "keys" { type = list(string) }
variable "word" { type = string }
"#;
const REQUIREMENTS: &str = r#"terraform {
  required_providers {
    local = { source = "hashicorp/local" }
    random = { source = "hashicorp/random" }
  }
}
"#;
const ORIGINAL_SOURCES: &str = r#"package project
$terraform: $source: {local: "terraform://hashicorp/local", random: "terraform://hashicorp/random"}
"#;

impl Project {
    pub fn files(&self) -> Files {
        let values = format!(
            "size = {}\nkeys = {:?}\nword = \"w{}\"\n",
            self.size, self.keys, self.word
        );
        let mut files = vec![
            ("terraform.tfvars".into(), values),
            ("other.json".into(), self.remote_state()),
        ];
        if self.providers != Providers::Builtin {
            files.push(("providers.tf".into(), REQUIREMENTS.into()));
        }
        if self.providers == Providers::Original {
            files.push(("main.cue".into(), ORIGINAL_SOURCES.into()));
        }
        for (module, directory) in self.modules.iter().zip(["", "called/"]) {
            files.push((format!("{directory}main.tf"), module.text()));
            for (name, text) in OVERRIDE_FILES.iter().zip(module.overrides()) {
                files.push((format!("{directory}{name}"), text));
            }
        }
        files
    }

    fn remote_state(&self) -> String {
        let outputs = match self.remote_output {
            Some(number) => json!({"value": {"type": "string", "value": format!("r{number}")}}),
            None => json!({}),
        };
        let state = json!({
            "version": 4, "terraform_version": "1.0.0", "serial": 1, "lineage": "other",
            "outputs": outputs, "resources": [],
        });
        format!("{state}\n")
    }
}

fn braced(header: &str, items: &[String]) -> String {
    let lines = Vec::from_iter(items.iter().flat_map(|item| item.lines()));
    format!("{header} {{\n  {}\n}}\n", lines.join("\n  "))
}

fn ignore_changes(of: Type, ignored: Ignored) -> String {
    let list = match (of, ignored) {
        (_, Ignored::All) => "all",
        (Type::File, Ignored::Input) => "[filename, content]",
        (Type::File, _) => "[filename]",
        (_, Ignored::Nothing) => "[]",
        (Type::Builtin, Ignored::Input) => "[input]",
        (Type::Builtin, Ignored::Triggers) => "[triggers_replace]",
        (Type::Random, Ignored::Input) => "[keepers[\"input\"]]",
        (Type::Random, Ignored::Triggers) => "[keepers[\"trigger\"]]",
    };
    format!("ignore_changes = {list}")
}

impl Refactoring {
    fn text(&self) -> String {
        match self {
            Self::Moved { from, to } => braced("moved", &[format!("from = {from}\nto = {to}")]),
            Self::Removed { from, destroy } => braced(
                "removed",
                &[format!(
                    "from = {from}\nlifecycle {{ destroy = {destroy} }}"
                )],
            ),
        }
    }
}

impl Block {
    fn header(&self) -> String {
        let name = &self.name;
        match self.kind {
            Kind::Resource(of) => format!("resource {:?} {name:?}", of.name()),
            Kind::Data => format!("data \"terraform_remote_state\" {name:?}"),
            Kind::Local => "locals".to_owned(),
            Kind::Call => format!("module {name:?}"),
        }
    }

    fn selector(&self, attribute: Attribute) -> &'static str {
        match (self.kind, attribute) {
            (Kind::Resource(Type::File), Attribute::Input) => ".content",
            (Kind::Resource(Type::File), _) => ".filename",
            (Kind::Resource(_), Attribute::Id) => ".id",
            (Kind::Resource(Type::Builtin), Attribute::Input) => ".input",
            (Kind::Resource(Type::Builtin), Attribute::Output) => ".output",
            (Kind::Resource(Type::Random), Attribute::Input) => ".keepers.input",
            (Kind::Resource(Type::Random), Attribute::Output) => ".result",
            (Kind::Data, _) => ".outputs.value",
            (Kind::Local, _) => "",
            (Kind::Call, _) => ".value",
        }
    }
}

impl Module {
    fn text(&self) -> String {
        let mut text = VARIABLES.to_owned();
        text.extend(self.blocks.iter().map(|block| self.block(block)));
        text.extend(self.refactorings.iter().map(Refactoring::text));
        text.extend(self.outputs.iter().map(|(name, output)| {
            let sensitive = format!("sensitive = {}", output.sensitive);
            braced(
                &format!("output {name:?}"),
                &[self.output_value(output, &output.value), sensitive],
            )
        }));
        text
    }

    /// The text of each override file.
    pub fn overrides(&self) -> [String; 2] {
        let mut texts = std::array::from_fn(|file| {
            String::from_iter(
                self.blocks
                    .iter()
                    .filter_map(|block| self.overriding(block, block.overrides[file].as_ref()?)),
            )
        });
        texts[0].extend(self.outputs.iter().filter_map(|(name, output)| {
            let value = self.output_value(output, output.overridden.as_ref()?);
            Some(braced(&format!("output {name:?}"), &[value]))
        }));
        texts
    }

    /// `None` if the block cannot have this setting.
    fn overriding(&self, block: &Block, setting: &Override) -> Option<String> {
        let item = match (setting, block.kind, block.repetition) {
            (Override::Input(value), ..) => self.input(block, value),
            (Override::Count(count), _, Repetition::Count(_) | Repetition::Sized) => {
                format!("count = {count}")
            }
            (Override::CreateBeforeDestroy(value), Kind::Resource(_), _) => {
                braced("lifecycle", &[format!("create_before_destroy = {value}")])
            }
            (Override::Ignored(ignored), Kind::Resource(of), _) => {
                braced("lifecycle", &[ignore_changes(of, *ignored)])
            }
            _ => return None,
        };
        Some(braced(&block.header(), &[item]))
    }

    fn output_value(&self, output: &Output, value: &Expression) -> String {
        let value = self.expression(value, Repetition::Single);
        match output.shape {
            Shape::Plain => format!("value = {value}"),
            Shape::List => format!("value = tolist([{value}])"),
            Shape::Set => format!("value = toset([{value}])"),
            Shape::Object => format!("value = {{ text = {value}, size = var.size }}"),
            Shape::Optional => format!("value = var.size == 1 ? null : {value}"),
        }
    }

    fn block(&self, block: &Block) -> String {
        let mut items = vec![self.input(block, &block.input)];
        match block.kind {
            Kind::Local => return braced(&block.header(), &items),
            Kind::Resource(Type::Builtin) => items.extend(
                self.trigger(block)
                    .map(|value| format!("triggers_replace = {value}")),
            ),
            Kind::Resource(Type::Random) => {}
            Kind::Resource(Type::File) => items.push("filename = \"files/${uuid()}\"".into()),
            Kind::Call => {
                items.push("source = \"./called\"\nsize = var.size\nkeys = var.keys".into())
            }
            Kind::Data => {
                items.push("backend = \"local\"\nconfig = { path = \"other.json\" }".into())
            }
        }
        match block.repetition {
            Repetition::Single => {}
            Repetition::Count(count) => items.push(format!("count = {count}")),
            Repetition::Sized => items.push("count = var.size".into()),
            Repetition::Keyed => items.push("for_each = toset(var.keys)".into()),
        }
        if let Some(other) = block.depends_on.and_then(|id| self.find(id)) {
            items.push(format!("depends_on = [{}]", other.address()));
        }
        if let Kind::Resource(of) = block.kind {
            items.push(self.lifecycle(block, of));
        }
        braced(&block.header(), &items)
    }

    fn input(&self, block: &Block, value: &Expression) -> String {
        let value = self.expression(value, block.repetition);
        match block.kind {
            Kind::Resource(Type::Builtin) => format!("input = {value}"),
            Kind::Resource(Type::Random) => match self.trigger(block) {
                Some(trigger) => format!("keepers = {{ input = {value}, trigger = {trigger} }}"),
                None => format!("keepers = {{ input = {value} }}"),
            },
            Kind::Resource(Type::File) => format!("content = {value}"),
            Kind::Data => format!("defaults = {{ value = {value} }}"),
            Kind::Local => format!("{} = {value}", block.name),
            Kind::Call => format!("word = {value}"),
        }
    }

    fn trigger(&self, block: &Block) -> Option<String> {
        Some(self.expression(block.triggers_replace.as_ref()?, block.repetition))
    }

    fn lifecycle(&self, block: &Block, of: Type) -> String {
        let source = block
            .replace_triggered_by
            .and_then(|id| self.find(id))
            .filter(|source| source.is_resource() && source.repetition == Repetition::Single);
        let mut items = vec![
            format!("create_before_destroy = {}", block.create_before_destroy),
            ignore_changes(of, block.ignored),
        ];
        items.extend(source.map(|source| format!("replace_triggered_by = [{}]", source.address())));
        braced("lifecycle", &items)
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
                let (address, selector) = (block.address(), block.selector(*attribute));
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
