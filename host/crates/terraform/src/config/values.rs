//! `variable` and `output` blocks, and conditions.

use pravo_diag::Span;
use pravo_hcl::types::Constraint;
use pravo_hcl::value::{Name, Value};

use super::blocks::{BlockFields, BlockSchema, Decoded, MergedBlock, invalid};
use super::resources::depends_on;
use super::{Condition, Constants, Output, Variable};

const VARIABLE: BlockSchema = BlockSchema {
    what: "a `variable` block",
    attributes: &[
        "type",
        "default",
        "description",
        "nullable",
        "sensitive",
        "ephemeral",
        "const",
        "deprecated",
    ],
    blocks: &[("validation", 0)],
};
const OUTPUT: BlockSchema = BlockSchema {
    what: "an `output` block",
    attributes: &[
        "value",
        "type",
        "description",
        "sensitive",
        "ephemeral",
        "deprecated",
        "depends_on",
    ],
    blocks: &[("precondition", 0)],
};
const CONDITION: BlockSchema = BlockSchema {
    what: "a condition",
    attributes: &["condition", "error_message"],
    blocks: &[],
};

/// These mean something else in a `module` block.
const RESERVED: [&str; 8] = [
    "source",
    "version",
    "providers",
    "count",
    "for_each",
    "lifecycle",
    "depends_on",
    "locals",
];

pub(super) fn variable(block: &MergedBlock, constants: &Constants) -> Decoded<Variable> {
    let name = block.name(0)?;
    let fields = block.fields(&VARIABLE)?;
    if RESERVED.contains(&&*name) {
        return Err(invalid(
            block.span,
            format!(
                "a variable cannot be named `{name}`, because `module` blocks reserve that name"
            ),
        ));
    }

    let (constraint, default) = type_and_default(block, constants)?;
    let nullable = constants.flag(&fields, "nullable", true)?;
    if !nullable && default.as_ref().is_some_and(Value::is_null) {
        return Err(invalid(
            fields.required("default")?.span,
            "the default cannot be null, because `nullable` is false",
        ));
    }

    let variable = Variable {
        name,
        span: block.span,
        description: constants.text(&fields, "description")?.unwrap_or_default(),
        default,
        constraint,
        nullable,
        sensitive: constants.flag(&fields, "sensitive", false)?,
        ephemeral: constants.flag(&fields, "ephemeral", false)?,
        is_constant: constants.flag(&fields, "const", false)?,
        deprecation: constants.text(&fields, "deprecated")?,
        validations: conditions(&fields, "validation")?,
    };
    if variable.is_constant && (variable.sensitive || variable.ephemeral) {
        let error = invalid(
            fields.required("const")?.span,
            "a constant variable cannot be sensitive or ephemeral",
        );
        return Err(error.with_help(
            "the sources of modules are shown and stored, so remove `const` or keep the secret in \
             another variable",
        ));
    }
    Ok(variable)
}

/// Decodes a variable's `type` and `default`. As in Terraform, the default is converted to the type
/// of each override in turn.
fn type_and_default(
    block: &MergedBlock,
    constants: &Constants,
) -> Decoded<(Option<Constraint>, Option<Value>)> {
    let evaluator = &constants.evaluator;
    let mut constraint = None;
    let mut default = None;
    for (index, layer) in block.layers().enumerate() {
        let fields = layer.fields(&VARIABLE)?;
        if let Some(written) = fields.get("type") {
            let original = constraint.replace(Constraint::parse(written, evaluator)?);
            if index > 0
                && original
                    .iter()
                    .chain(&constraint)
                    .any(Constraint::has_defaults)
            {
                let error = invalid(
                    written.span,
                    "a type with defaults for its attributes cannot override or be overridden",
                );
                return Err(error.with_help("Terraform would keep the original's defaults; change the original block instead"));
            }
        }
        if let Some(written) = fields.get("default") {
            default = Some((evaluator.constant(written)?, written.span));
        }
        if let (Some((value, span)), Some(constraint)) = (&mut default, &constraint) {
            *value = evaluator.constrain(value, constraint, *span)?;
        }
    }
    Ok((constraint, default.map(|(value, _)| value)))
}

pub(super) fn output(block: &MergedBlock, constants: &Constants) -> Decoded<Output> {
    let fields = block.fields(&OUTPUT)?;
    Ok(Output {
        name: block.name(0)?,
        span: block.span,
        description: constants.text(&fields, "description")?.unwrap_or_default(),
        value: fields.required("value")?.clone(),
        constraint: fields
            .get("type")
            .map(|written| Constraint::parse(written, &constants.evaluator))
            .transpose()?,
        deprecation: constants.text(&fields, "deprecated")?,
        sensitive: constants.flag(&fields, "sensitive", false)?,
        ephemeral: constants.flag(&fields, "ephemeral", false)?,
        depends_on: depends_on(&fields)?,
        preconditions: conditions(&fields, "precondition")?,
    })
}

pub(super) fn conditions(fields: &BlockFields, kind: &str) -> Decoded<Vec<Condition>> {
    let condition = |block: MergedBlock| {
        let fields = block.fields(&CONDITION)?;
        Ok(Condition {
            condition: fields.required("condition")?.clone(),
            message: fields.required("error_message")?.clone(),
        })
    };
    fields.blocks(kind).map(condition).collect()
}

impl Variable {
    /// A variable that nothing declares.
    pub(crate) fn untyped(name: Name, span: Span, default: Option<Value>) -> Self {
        Self {
            name,
            span,
            description: String::new(),
            constraint: None,
            default,
            nullable: true,
            sensitive: false,
            ephemeral: false,
            is_constant: false,
            deprecation: None,
            validations: Vec::new(),
        }
    }
}
