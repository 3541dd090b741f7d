//! `state show`: an object in the form of a block.

use pravo_model::schema::{Block, Nesting};
use pravo_model::state::Status;
use pravo_model::{Name, Type, Value};
use pravo_terraform::address::InstancePath;
use pravo_terraform::hcl::syntax::is_identifier;
use pravo_workspace::values::to_json;
use pravo_workspace::{Loader, migration};

use super::addresses::{not_found, parse};
use super::objects::ResourceTypes;
use super::values::{element_type, is_sensitive, member_type};
use crate::exit::Failure;
use crate::render::hcl::suits_heredoc;
use crate::render::marks::Marks;
use crate::render::text::{plain_line, quote};

const INDENT: &str = "    ";

/// Formats the current object at an address as `terraform state show` does.
pub(super) fn show(
    loader: &Loader,
    address: &str,
    show_sensitive: bool,
) -> Result<String, Failure> {
    let path: InstancePath = parse(address)?;
    let listing = migration::project_state(loader)?.listing()?;
    let Some(listed) = listing.records.iter().find(|listed| listed.path == path) else {
        return Err(not_found(address));
    };
    let objects = ResourceTypes::new(loader, &listing.tree).objects(listed)?;
    let Some(object) = objects.iter().find(|object| object.deposed.is_none()) else {
        return Err(not_found(address));
    };
    let whole = ObjectPart {
        value: &object.value,
        ty: &object.ty.value_type,
        marks: &object.marks,
        show_sensitive,
    };
    let status = match listed.record.head.status {
        Status::Ready => "",
        Status::Tainted => " (tainted)",
        Status::Uncertain => " (uncertain)",
    };
    Ok(format!(
        "# {path}:{status}\n{} {} {} {}\n",
        if object.is_managed() {
            "resource"
        } else {
            "data"
        },
        quote(&path.resource.type_name),
        quote(&path.resource.name),
        whole.block(&object.ty.schema.block, ""),
    ))
}

/// A part of an object.
#[derive(Clone, Copy)]
struct ObjectPart<'a> {
    value: &'a Value,
    ty: &'a Type,
    marks: &'a Marks,
    show_sensitive: bool,
}

impl<'a> ObjectPart<'a> {
    fn is_sensitive(self) -> bool {
        !self.show_sensitive && is_sensitive(self.value, self.ty, self.marks)
    }

    fn members(self) -> impl Iterator<Item = (&'a Name, Self)> {
        let entries = self.value.as_map().into_iter().flatten();
        entries.map(move |(name, value)| {
            let ty = member_type(self.ty, name);
            let marks = self.marks.member(name);
            (
                name,
                Self {
                    value,
                    ty,
                    marks,
                    ..self
                },
            )
        })
    }

    fn elements(self) -> impl Iterator<Item = Self> {
        let elements = self.value.as_list().into_iter().flatten();
        elements.enumerate().map(move |(index, value)| Self {
            value,
            ty: element_type(self.ty, index),
            marks: self.marks.element(index, value),
            ..self
        })
    }

    /// Formats this part as the body of a block, in braces: its attributes, and then its nested
    /// blocks. Null members are left out.
    fn block(self, schema: &Block, indent: &str) -> String {
        let inner = format!("{indent}{INDENT}");
        if self.is_sensitive() {
            return format!("{{\n{inner}# (sensitive value)\n{indent}}}");
        }
        let mut attributes = Vec::new();
        let mut blocks = String::new();
        for (name, member) in self.members().filter(|(_, member)| !member.value.is_null()) {
            let Some(nested) = schema.blocks.get(name) else {
                attributes.push((self.key(name), member));
                continue;
            };
            let text = |label: &str, one: Self| {
                format!(
                    "{inner}{name}{label} {}\n",
                    one.block(&nested.block, &inner)
                )
            };
            let texts: String = match nested.nesting {
                _ if member.is_sensitive() => text("", member),
                Nesting::Single | Nesting::Group => text("", member),
                Nesting::List | Nesting::Set => {
                    member.elements().map(|one| text("", one)).collect()
                }
                Nesting::Map => member
                    .members()
                    .map(|(key, one)| text(&format!(" {}", quote(key)), one))
                    .collect(),
            };
            if !texts.is_empty() {
                blocks.extend(["\n", &texts]);
            }
        }
        braces(
            (aligned(&attributes, &inner) + &blocks).trim_start_matches('\n'),
            indent,
        )
    }

    /// Formats this part as an HCL expression, with sensitive values hidden.
    fn expression(self, indent: &str) -> String {
        let inner = format!("{indent}{INDENT}");
        match self.value {
            _ if self.is_sensitive() => "(sensitive value)".to_owned(),
            Value::String(text) if suits_heredoc(text) => {
                let lines = text
                    .trim()
                    .split('\n')
                    .map(|line| format!("{inner}{}\n", plain_line(line)));
                format!("<<-EOT\n{}{indent}EOT", lines.collect::<String>())
            }
            Value::String(text) => quote(text),
            Value::List(elements) if !elements.is_empty() => {
                let lines = self
                    .elements()
                    .map(|one| format!("{inner}{},\n", one.expression(&inner)));
                format!("[\n{}{indent}]", lines.collect::<String>())
            }
            Value::Map(_) => {
                let members: Vec<_> = self
                    .members()
                    .map(|(name, one)| (self.key(name), one))
                    .collect();
                braces(&aligned(&members, &inner), indent)
            }
            other => to_json(other).to_string(),
        }
    }

    /// The name of a member. It is quoted in a map, and if it is not an identifier.
    fn key(self, name: &str) -> String {
        if is_identifier(name) && !matches!(self.ty, Type::Map(_)) {
            name.to_owned()
        } else {
            quote(name)
        }
    }
}

/// Formats members as lines of `key = value`, with their `=` signs aligned.
fn aligned(members: &[(String, ObjectPart<'_>)], indent: &str) -> String {
    let widths = members.iter().map(|(key, _)| key.chars().count());
    let width = widths.max().unwrap_or(0);
    let lines = members.iter().map(|(key, member)| {
        let padding = " ".repeat(width - key.chars().count());
        format!("{indent}{key}{padding} = {}\n", member.expression(indent))
    });
    lines.collect()
}

fn braces(lines: &str, indent: &str) -> String {
    if lines.is_empty() {
        "{}".to_owned()
    } else {
        format!("{{\n{lines}{indent}}}")
    }
}
