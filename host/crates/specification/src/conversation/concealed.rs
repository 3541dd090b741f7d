//! Hides values that a schema's sensitivity rules match from the source lines that diagnostics
//! quote.

use pravo_diag::SourceMap;
use pravo_model::Value;
use pravo_model::schema::ResourceSchema;

use crate::kubernetes::secrets::conceal;

/// Tells `sources` to hide every string and number in `config` that a sensitivity rule of the
/// schema matches.
pub(super) fn conceal_secrets(sources: &mut SourceMap, schema: &ResourceSchema, config: &Value) {
    let paths = schema.sensitive_by_rule(config).into_iter();
    let mut open: Vec<&Value> = paths.filter_map(|path| config.get(&path)).collect();
    open.extend(
        schema
            .sensitive_rules
            .iter()
            .map(|rule| config.attribute(&rule.within))
            .filter(|part| part.is_unknown()),
    );
    while let Some(value) = open.pop() {
        match value {
            Value::Map(entries) => open.extend(entries.values()),
            Value::List(elements) => open.extend(elements),
            Value::Number(number) => sources.conceal(&number.to_string()),
            Value::String(text) => conceal(sources, text),
            Value::Unknown => sources.note_unknown_secret(),
            Value::Null | Value::Bool(_) => {}
        }
    }
}
