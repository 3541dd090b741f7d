//! `variable` and `output` blocks, and conditions.

use pravo_hcl::types::Constraint;

use super::blocks::{Decoded, Fields, Merged, Schema, invalid};
use super::resources::depends_on;
use super::{Condition, Constants, Output, Variable};

const VARIABLE: Schema = Schema {
    what: "a `variable` block",
    attributes: &[
        "type",
        "default",
        "description",
        "nullable",
        "sensitive",
        "ephemeral",
    ],
    blocks: &[("validation", 0)],
};
const OUTPUT: Schema = Schema {
    what: "an `output` block",
    attributes: &[
        "value",
        "description",
        "sensitive",
        "ephemeral",
        "depends_on",
    ],
    blocks: &[("precondition", 0)],
};
const CONDITION: Schema = Schema {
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

pub(super) fn variable(block: &Merged, constants: &Constants) -> Decoded<Variable> {
    let (name, fields, evaluator) = (
        block.name(0)?,
        block.fields(&VARIABLE)?,
        &constants.evaluator,
    );
    if RESERVED.contains(&&*name) {
        return Err(invalid(
            block.span,
            format!(
                "a variable cannot be named `{name}`, because `module` blocks reserve that name"
            ),
        ));
    }
    let constraint = fields
        .get("type")
        .map(|written| Constraint::parse(written, evaluator))
        .transpose()?;
    let nullable = constants.flag(&fields, "nullable", true)?;
    let default =
        fields.get("default").map(
            |written| match (evaluator.constant(written)?, &constraint) {
                (value, _) if value.is_null() && !nullable => Err(invalid(
                    written.span,
                    "the default cannot be null, because `nullable` is false",
                )),
                (value, Some(constraint)) => evaluator.constrain(&value, constraint, written.span),
                (value, None) => Ok(value),
            },
        );
    Ok(Variable {
        name,
        span: block.span,
        description: constants.text(&fields, "description")?.unwrap_or_default(),
        default: default.transpose()?,
        constraint,
        nullable,
        sensitive: constants.flag(&fields, "sensitive", false)?,
        ephemeral: constants.flag(&fields, "ephemeral", false)?,
        validations: conditions(&fields, "validation")?,
    })
}

pub(super) fn output(block: &Merged, constants: &Constants) -> Decoded<Output> {
    let fields = block.fields(&OUTPUT)?;
    Ok(Output {
        name: block.name(0)?,
        span: block.span,
        description: constants.text(&fields, "description")?.unwrap_or_default(),
        value: fields.required("value")?.clone(),
        sensitive: constants.flag(&fields, "sensitive", false)?,
        ephemeral: constants.flag(&fields, "ephemeral", false)?,
        depends_on: depends_on(&fields)?,
        preconditions: conditions(&fields, "precondition")?,
    })
}

pub(super) fn conditions(fields: &Fields, kind: &str) -> Decoded<Vec<Condition>> {
    let condition = |block: Merged| {
        let fields = block.fields(&CONDITION)?;
        Ok(Condition {
            condition: fields.required("condition")?.clone(),
            message: fields.required("error_message")?.clone(),
        })
    };
    fields.blocks(kind).map(condition).collect()
}
