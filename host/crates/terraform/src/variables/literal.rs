//! Writes constants as HCL.

use pravo_hcl::value::{Data, Value};

use crate::address::Quoted;

/// The expression on one line that gives this constant.
pub fn literal(value: &Value) -> String {
    match value.data() {
        Data::Null | Data::Unknown(_) => "null".to_owned(),
        Data::Bool(truth) => truth.to_string(),
        Data::Number(number) => number.to_string(),
        Data::String(text) => Quoted(text).to_string(),
        Data::Sequence(elements) => {
            let elements: Vec<_> = elements.iter().map(literal).collect();
            format!("[{}]", elements.join(", "))
        }
        Data::Mapping(entries) => {
            let entries: Vec<_> = entries
                .iter()
                .map(|(key, entry)| format!("{} = {}", Quoted(key), literal(entry)))
                .collect();
            format!("{{{}}}", entries.join(", "))
        }
    }
}
