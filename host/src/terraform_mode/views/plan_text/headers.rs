//! The comment lines above an object, which say what happens to it and why.

use pravo_model::Value;
use pravo_model::plan::{Action, Reason, ResourceChange};
use pravo_model::schema::Block;

use super::PlanText;
use super::objects::ShownObject;
use crate::render::paint::Color;
use crate::render::text::plain_line;
use crate::terraform_mode::Program;

const LEFT_OVER: &str = "left over from a partially-failed replacement of this instance";

/// One change, with everything that its header needs.
pub(super) struct ShownChange<'a> {
    pub(super) change: &'a ResourceChange,
    pub(super) object: ShownObject,
    /// The address that the object moves from.
    pub(super) previous: Option<String>,
    /// Terraform's words after "because", for a deletion.
    pub(super) deletion_reason: Option<&'a str>,
}

impl PlanText {
    /// The lines above a changed object, each with its line break.
    pub(super) fn header(&self, shown: &ShownChange<'_>, schema: &Block) -> String {
        let change = shown.change;
        let paint = self.format.view.paint;
        let subject = match &change.deposed {
            Some(key) => format!(
                "{} (deposed object {})",
                shown.object.address,
                plain_line(key)
            ),
            None => shown.object.address.clone(),
        };

        let is_only_move = change.action == Action::NoOp && shown.previous.is_some();
        let mut lines = match &shown.previous {
            Some(previous) if is_only_move => format!(
                "{} has moved to {}\n",
                paint.paint(Color::Bold, &format!("  # {previous}")),
                paint.paint(Color::Bold, &subject)
            ),
            _ if change.action == Action::Forget && self.program == Program::Terraform => {
                self.terraforms_forget_header(&subject, change.deposed.is_some())
            }
            _ => self.header_line(&subject, &self.predicate(change)),
        };

        let mut remarks = Vec::new();
        match change.action {
            Action::Read => remarks.push(self.reason_for_read(shown, schema).to_owned()),
            Action::Delete => {
                remarks.extend(shown.deletion_reason.map(|why| format!("because {why}")))
            }
            Action::DeleteDeposed => remarks.push(LEFT_OVER.to_owned()),
            Action::Forget if change.deposed.is_some() && self.program == Program::OpenTofu => {
                remarks.push(LEFT_OVER.to_owned());
            }
            _ => {}
        }
        if let Some(previous) = &shown.previous
            && !is_only_move
        {
            remarks.push(format!("moved from {previous}"));
        }

        // The ID is left out if the first line has already said "will be imported".
        let is_only_import = change.action == Action::NoOp && !is_only_move;
        if let Some(id) = &change.import
            && !is_only_import
        {
            remarks.push(if id.is_empty() {
                "will be imported first".to_owned()
            } else {
                format!("imported from \"{id}\"")
            });
        }

        for remark in remarks {
            lines.extend(["  # (", &plain_line(&remark), ")\n"]);
        }
        if change.import.is_some() && change.action.is_replace() {
            let warning = "Warning: this will destroy the imported resource";
            lines.extend(["  # ", &paint.paint(Color::Yellow, warning), "\n"]);
        }
        lines
    }

    pub(super) fn header_line(&self, subject: &str, predicate: &str) -> String {
        let subject = format!("  # {subject}");
        let paint = self.format.view.paint;
        format!("{} {predicate}\n", paint.paint(Color::Bold, &subject))
    }

    /// What the first line says about the object.
    fn predicate(&self, change: &ResourceChange) -> String {
        let alarm = |words| self.format.view.paint.strong(Color::Red, words);
        match change.action {
            Action::NoOp => "will be imported".to_owned(),
            Action::Create => "will be created".to_owned(),
            Action::Read => "will be read during apply".to_owned(),
            Action::Update => "will be updated in-place".to_owned(),
            Action::Delete | Action::DeleteDeposed => format!("will be {}", alarm("destroyed")),
            Action::Forget => format!(
                "will be removed from the OpenTofu state {}",
                alarm("but will not be destroyed")
            ),
            Action::DeleteThenCreate | Action::CreateThenDelete => {
                let replaced = alarm("replaced");
                match change.reason {
                    Reason::Tainted if self.program == Program::OpenTofu => {
                        format!("is tainted, so it must be {replaced}")
                    }
                    Reason::Tainted => format!("is tainted, so must be {replaced}"),
                    Reason::Requested => format!("will be {replaced}, as requested"),
                    Reason::Dependency if change.replace_paths.is_empty() => {
                        format!("will be {replaced} due to changes in replace_triggered_by")
                    }
                    _ => format!("must be {replaced}"),
                }
            }
        }
    }

    /// Terraform indents the lines about a forgotten object by one space instead of two.
    fn terraforms_forget_header(&self, subject: &str, is_deposed: bool) -> String {
        let paint = self.format.view.paint;
        let subject = paint
            .paint(Color::Bold, &format!(" # {subject}"))
            .into_owned();
        let kept = paint.strong(Color::Red, "will not be destroyed");
        let lines = if is_deposed {
            format!("{subject} will be removed from Terraform state, but {kept}\n # ({LEFT_OVER})")
        } else {
            format!("{subject} will no longer be managed by Terraform, but {kept}")
        };
        lines + "\n # (destroy = false is set in the configuration)\n"
    }

    /// Why a data source is read during the apply. The plan does not say, so this is inferred from
    /// the planned value and from the code.
    fn reason_for_read(&self, shown: &ShownChange<'_>, schema: &Block) -> &'static str {
        let planned = &shown.change.after;
        let block = self.declaration(&shown.object);

        // An optional attribute that the provider may compute is also unknown if it is left out.
        let content = block.and_then(|block| block.arguments.content(&|_| None).ok());
        let mut written = content.iter().flat_map(|content| &content.attributes);
        let has_unknown_argument = has_unknown_input(schema, planned)
            || written.any(|one| !planned.attribute(&one.name.text).is_wholly_known());

        if has_unknown_argument {
            "config refers to values not yet known"
        } else if block.is_some_and(|block| block.is_in_check) {
            "config will be reloaded to verify a check block"
        } else {
            "depends on a resource or a module with changes pending"
        }
    }
}

/// Whether an attribute or a block that the provider cannot compute has an unknown part.
fn has_unknown_input(schema: &Block, object: &Value) -> bool {
    let mut inputs = schema.attributes.iter().filter(|(_, one)| !one.computed);
    if object.is_unknown() || inputs.any(|(name, _)| !object.attribute(name).is_wholly_known()) {
        return true;
    }

    schema.blocks.iter().any(|(name, nested)| {
        let blocks = object.attribute(name);
        let bodies = blocks.as_list().unwrap_or(std::slice::from_ref(blocks));
        bodies
            .iter()
            .any(|body| has_unknown_input(&nested.block, body))
    })
}
