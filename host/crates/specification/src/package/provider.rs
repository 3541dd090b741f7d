//! The package of one provider.

use pravo_cue::session::quote;
use pravo_model::schema::{Documented, FunctionSchema, ProviderSchema, ResourceSchema};
use pravo_model::specification::{Kind, Trigger};

use super::allowed::DocumentedBlock;
use super::attribute::{block, deprecated, lenient_configuration, type_text, view};
use super::writer::{RESERVED, Writer, label};
use super::{Selection, bundle};
use crate::Conventions;

/// The `$lifecycle` field that lists what triggers a replacement.
pub(crate) const REPLACE_TRIGGERED_BY: &str = "replace_triggered_by";

pub(super) const FROM_FIELD: &str = "$from?: string | [...string]";

/// The package name for an import path: its last segment, adjusted to be a valid identifier that is
/// not reserved, as `null` is.
pub fn package_name(import_path: &str) -> String {
    let last = import_path.rsplit('/').next().unwrap_or(import_path);
    let name: String = last
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '_' })
        .collect();
    match name {
        name if RESERVED.contains(&name.as_str()) => format!("{name}_"),
        name if name.starts_with(|c: char| c.is_ascii_alphabetic()) => name,
        name => format!("p{name}"),
    }
}

/// Generates the source of the package at `import_path`, with the selected types.
pub fn provider_package(
    import_path: &str,
    schema: &ProviderSchema,
    selection: &Selection,
) -> String {
    provider_package_with(import_path, schema, selection, false)
}

/// Like [`provider_package`]. With `allows_missing`, no attribute is required.
pub(crate) fn provider_package_with(
    import_path: &str,
    schema: &ProviderSchema,
    selection: &Selection,
    allows_missing: bool,
) -> String {
    let mut writer = Writer::default();
    writer.allows_missing = allows_missing;
    writer.conventions = Conventions::of(schema);
    writer.doc(&format!(
        "Package {} describes {import_path} {}.",
        package_name(import_path),
        schema.version
    ));
    writer.line(&format!("package {}", package_name(import_path)));
    writer.line("");

    lifecycle(&mut writer);
    allow(&mut writer);

    writer.doc("A provider instance: `$name: #Provider & {...}`.");
    writer.doc(&schema.provider.description);
    writer.open("#Provider: {");
    writer.line("@host(provider)");
    writer.line(&format!("@provider({})", quote(import_path)));
    writer.doc("Version constraint. Must be a literal.");
    writer.line("$version?: string");
    writer.doc("Where to get the provider. Must be a literal.");
    writer.line("$source?: string");
    writer.doc("The provider's permissions. Must be a literal.");
    writer.line("$allow?: #Allow");
    if writer.conventions.has_lenient_configuration {
        lenient_configuration(&mut writer, &schema.provider);
    } else {
        let docs = DocumentedBlock::new(schema.docs(Documented::Configuration));
        block(&mut writer, &schema.provider, &docs, 0);
    }

    types(&mut writer, Kind::Resource, schema, selection);
    types(&mut writer, Kind::Data, schema, selection);
    types(&mut writer, Kind::Ephemeral, schema, selection);
    actions(&mut writer, schema, selection);
    if bundle::has_bundles(schema, selection) {
        bundle::definition(&mut writer);
    }

    writer.doc("The functions.");
    writer.open("#Function: {");
    writer.line("@templates()");
    for (name, signature) in schema
        .functions
        .iter()
        .filter(|(name, _)| selection.contains(name))
    {
        function(&mut writer, name, signature);
    }
    writer.close("}");
    writer.close("}");
    writer.finish()
}

fn lifecycle(writer: &mut Writer) {
    writer.doc("Controls the lifecycle of a resource.");
    writer.open("#Lifecycle: {");
    writer.doc("A replacement creates the new object first, then destroys the old one.");
    writer.line("create_before_destroy?: bool");
    writer.doc("A plan that destroys the resource is an error.");
    writer.line("prevent_destroy?: bool");
    writer.doc("Attributes or paths whose changes are ignored, or [\"*\"] for all.");
    writer.line("ignore_changes?: [...string]");
    writer.doc("The refresh age: \"always\", \"never\" or a number with a unit (ms, s, m, h, d).");
    writer.line("refresh?: string");
    writer.doc(
        "References to resources or attributes. If any of them changes, this resource is replaced.",
    );
    writer.line(&format!("{REPLACE_TRIGGERED_BY}?: [...] @reference()"));
    for trigger in Trigger::ALL {
        writer.doc("References to actions, which run in this order.");
        writer.line(&format!("{}?: [...] @reference()", trigger.name()));
    }
    writer.close("}");
    writer.line("");
}

pub(super) fn allow(writer: &mut Writer) {
    writer.doc(
        "The permissions of an instance. They replace those that the provider's manifest \
         requests, and must have been approved.",
    );
    writer.open("#Allow: {");
    writer.line("fs?: [...{path!: string, access!: \"read\" | \"write\", during_plan?: bool}]");
    writer.line(
        "net?: [...string | {host!: string | {...}, private?: bool, authority?: {...}, \
         credential?: {...}, rate?: int, plain_http?: bool, tcp?: bool, requests?: [...string]}]",
    );
    writer.line("reads?: [...string]");
    writer.line("proxies?: [...string]");
    writer.line("env?: [...string]");
    writer.line("clock?: bool");
    writer.line("random?: bool");
    writer.doc(
        "If false, a Terraform provider is not confined: it sees its credentials, and can reach \
         any host.",
    );
    writer.line("gateway?: bool");
    writer.close("}");
    writer.line("");
}

/// The definition that contains the types of a kind, and the argument of their `@host` attribute.
pub(crate) fn holder(kind: Kind) -> (&'static str, &'static str) {
    match kind {
        Kind::Resource => ("#Resource", "resource"),
        Kind::Data => ("#Data", "data"),
        Kind::Ephemeral => ("#Ephemeral", "ephemeral"),
    }
}

/// Writes the definition, such as `#Resource`, that contains the selected types of one kind.
fn types(writer: &mut Writer, kind: Kind, schema: &ProviderSchema, selection: &Selection) {
    let (definition, marker) = holder(kind);
    writer.doc(match kind {
        Kind::Resource => "The managed resources.",
        Kind::Data => "The data sources.",
        Kind::Ephemeral => "The ephemeral resources.",
    });
    writer.open(&format!("{definition}: {{"));
    writer.line("@templates()");

    let all = schema.type_names(kind);
    let mut meant = selection.meant(&all);
    if kind == Kind::Resource && bundle::has_bundles(schema, selection) {
        meant.insert(bundle::OBJECT);
    }
    let selected = all
        .into_iter()
        .filter(|name| selection.contains(name) || meant.contains(name));
    for (name, described) in selected.filter_map(|name| Some((name, schema.get(kind, name)?))) {
        let docs = DocumentedBlock::new(schema.docs(Documented::Type(kind, name)));
        resource(writer, kind, marker, name, described, &docs);
    }
    writer.close("}");
}

/// Writes `#Action` with the selected actions. An action has no record, so its body follows the
/// rules of an ephemeral.
fn actions(writer: &mut Writer, schema: &ProviderSchema, selection: &Selection) {
    if schema.actions.is_empty() {
        return;
    }
    writer.doc("The actions.");
    writer.open("#Action: {");
    writer.line("@templates()");
    for (name, action) in schema
        .actions
        .iter()
        .filter(|(name, _)| selection.contains(name))
    {
        resource(
            writer,
            Kind::Ephemeral,
            holder(Kind::Ephemeral).1,
            name,
            action,
            &DocumentedBlock::new(None),
        );
    }
    writer.close("}");
}

/// Writes one type with its attributes and meta fields. `marker` is the argument of its `@host`
/// attribute.
fn resource(
    writer: &mut Writer,
    kind: Kind,
    marker: &str,
    name: &str,
    schema: &ResourceSchema,
    docs: &DocumentedBlock<'_>,
) {
    let attributes = &schema.block;
    writer.doc(&attributes.description);
    writer.open(&format!("{}: {{", label(name)));
    writer.line(&format!("@host({marker})"));
    block(writer, attributes, docs, 0);
    writer.line("$depends_on?: [...] @reference()");
    if kind != Kind::Ephemeral {
        writer.doc("The previous address, or several.");
        writer.line(FROM_FIELD);
        view(writer, attributes);
    }
    if kind == Kind::Resource {
        // The identity's attributes are checked along with the other meta fields, so that the error
        // can name them.
        writer.line(if schema.identity_schema.is_some() {
            "$import?: string | {...}"
        } else {
            "$import?: string"
        });
        writer.line("$lifecycle?: #Lifecycle @watch()");
    } else if kind == Kind::Data {
        writer.line("$lifecycle?: refresh?: string");
    }
    let tail = attributes
        .deprecated
        .as_deref()
        .map(deprecated)
        .unwrap_or_default();
    writer.close(&format!("}}{tail}"));
}

/// The field of a function's struct that holds the result.
const RESULT: &str = "result";

/// The field for a function's parameter. It has the parameter's name, with underscores appended if
/// that clashes with the result field.
pub(crate) fn argument_field(signature: &FunctionSchema, parameter: &str) -> String {
    let mut field = parameter.to_owned();
    if parameter == RESULT {
        while field == RESULT || signature.parameters.iter().any(|other| other.name == field) {
            field.push('_');
        }
    }
    field
}

fn function(writer: &mut Writer, name: &str, signature: &FunctionSchema) {
    writer.doc(&signature.description);
    writer.open(&format!("{}: {{", label(name)));
    writer.line("@host(function)");
    for parameter in &signature.parameters {
        writer.doc(&parameter.description);
        let mark = if parameter.allow_null {
            "?: null |"
        } else {
            "!:"
        };
        writer.line(&format!(
            "{}{mark} {}",
            label(&argument_field(signature, &parameter.name)),
            type_text(&parameter.kind, 0)
        ));
    }
    writer.line(&format!(
        "{RESULT}: null | {}",
        type_text(&signature.result, 0)
    ));
    writer.close("}");
}
