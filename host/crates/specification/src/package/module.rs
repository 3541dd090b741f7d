//! The package of a Terraform module or project. It types the inputs as far as CUE can, and leaves
//! defaults and validations to HCL.

use pravo_terraform::config::{Module, Variable};
use pravo_terraform::hcl::types::{Constraint, Type};

use super::package_name;
use super::provider::{FROM_FIELD, allow};
use super::writer::{Writer, label};
use crate::terraform::{CalledModule, PROJECT_PACKAGE, Project, definition_holder};

/// The attribute of a called module's struct. Its argument is the module's index in the root.
pub(crate) const CALLED_MARK: &str = "@called(";

/// The attribute of an input that an editor must not show. The module itself keeps the value from
/// being stored.
pub(crate) const EPHEMERAL_INPUT: &str = "@input(ephemeral)";

/// The `$lifecycle` field with the refresh age of a module's data sources.
pub(crate) const DATA_REFRESH: &str = "data_refresh";

/// Generates the package at `import_path`, with a `#Module` for each of the modules that are called
/// through it.
pub(crate) fn module_package(import_path: &str, called: &[CalledModule]) -> String {
    let mut writer = start(import_path);
    let own = called
        .iter()
        .enumerate()
        .filter(|(_, called)| called.selection.package == import_path);
    for (position, (index, called)) in own.enumerate() {
        writer.open(&if position == 0 {
            "#Module: {".to_owned()
        } else {
            format!("{}: #Module: {{", definition_holder(index))
        });
        writer.line(&format!("{CALLED_MARK}{index})"));
        writer.doc("Version constraint. Must be a literal.");
        writer.line("$version?: string");
        writer.doc("Where to get the module, as in Terraform. Must be a literal.");
        writer.line("$source?: string");
        writer.doc("The previous address of the module, or several.");
        writer.line(FROM_FIELD);
        writer.doc("The value of terraform.workspace in the module.");
        writer.line("$workspace?: string");
        body(&mut writer, &called.tree.module, |variable| {
            variable.default.is_none()
        });
        writer.close("}");
    }
    writer.finish()
}

/// Generates the package with the type of `$terraform`.
pub(crate) fn project_package(project: &Project) -> String {
    let mut writer = start(PROJECT_PACKAGE);
    allow(&mut writer);
    writer.open("#Module: {");
    writer.doc("Further version constraints, by provider. Must be literals.");
    writer.line("$version?: [string]: string");
    writer.doc("Where to get each provider. Must be literals.");
    writer.line("$source?: [string]: string");
    writer.doc(
        "The permissions of the configurations in the .tf files, by provider. Must be literals.",
    );
    writer.open("$allow?: {");
    writer.line("[string]: #Allow");
    // A pattern would have no effect without these fields, and so would go unnoticed.
    for name in project.grantees().keys() {
        writer.line(&format!("{name:?}: _"));
    }
    writer.close("}");
    writer.doc(
        "Further files and directories that functions such as file() may read. Must be a literal.",
    );
    writer.line("$read?: [...string]");
    // A project's variables can also be set from outside.
    body(&mut writer, &project.tree.module, |_| false);
    writer.close("}");
    writer.finish()
}

fn start(import_path: &str) -> Writer {
    let mut writer = Writer::default();
    writer.line(&format!("package {}", package_name(import_path)));
    writer.line("");
    writer
}

/// Writes the fields that modules and projects share: the meta fields, `$inputs` and the outputs.
fn body(writer: &mut Writer, module: &Module, is_required: fn(&Variable) -> bool) {
    writer.line("@host(module)");
    writer.doc("Provider instances, by their names in the module.");
    writer.line("$providers?: {...} @reference()");
    writer.line("$depends_on?: [...] @reference()");
    writer.doc(
        "The refresh age of its data sources: \"always\", \"never\" or a number with a unit (ms, \
         s, m, h, d).",
    );
    writer.line(&format!("$lifecycle?: {DATA_REFRESH}?: string"));

    writer.open("$inputs?: {");
    for variable in module.variables.values() {
        writer.doc(&variable.description);
        let kind = variable.constraint.as_ref().map_or_else(
            || "_".to_owned(),
            |constraint| type_text(constraint.ty(), Some(constraint)),
        );
        let mut mark = String::new();
        let marks = [
            (variable.sensitive, "@mark(sensitive)"),
            (variable.ephemeral, EPHEMERAL_INPUT),
        ];
        for (applies, text) in marks {
            if applies {
                mark.push(' ');
                mark.push_str(text);
            }
        }
        writer.line(&format!(
            "{}{}: {kind}{mark}",
            label(&variable.name),
            if is_required(variable) { "!" } else { "?" }
        ));
    }
    writer.close("}");

    for output in module.outputs.values() {
        writer.doc(&output.description);
        writer.line(&format!("{}: _", label(&output.name)));
    }
}

/// Formats an HCL type as a CUE expression. Every type includes `null`. The constraint says which
/// attributes are optional. Recursion is bounded by HCL's limit on nesting.
fn type_text(kind: &Type, constraint: Option<&Constraint>) -> String {
    let element = |index, kind| {
        type_text(
            kind,
            constraint.and_then(|constraint| constraint.element(index)),
        )
    };

    let text = match kind {
        Type::Dynamic => return "_".to_owned(),
        Type::Bool => "bool".to_owned(),
        Type::Number => "number".to_owned(),
        Type::String => "string".to_owned(),
        Type::List(kind) | Type::Set(kind) => format!("[...{}]", element(0, kind)),
        Type::Map(kind) => format!("{{[string]: {}}}", element(0, kind)),
        Type::Tuple(kinds) => format!(
            "[{}]",
            kinds
                .iter()
                .enumerate()
                .map(|(index, kind)| element(index, kind))
                .collect::<Vec<_>>()
                .join(", ")
        ),
        Type::Object(attributes) => {
            let attribute = |(name, kind): (&pravo_terraform::hcl::value::Name, _)| {
                let field = constraint
                    .and_then(Constraint::fields)
                    .and_then(|fields| fields.get(name));
                let mark = if field.is_some_and(|field| field.default.is_some()) {
                    "?"
                } else {
                    "!"
                };
                format!(
                    "{}{mark}: {}",
                    label(name),
                    type_text(kind, field.map(|field| &field.constraint))
                )
            };
            format!(
                "{{{}}}",
                attributes
                    .iter()
                    .map(attribute)
                    .collect::<Vec<_>>()
                    .join(", ")
            )
        }
    };
    format!("null | {text}")
}
