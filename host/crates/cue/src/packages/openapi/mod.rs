//! `encoding/openapi`: definitions as the schemas of an OpenAPI document.
//!
//! ```text
//! MarshalSchema ─► document ─► schemas ─► draft ─► JSON
//! ```
//!
//! The output has the same names, order and shape as that of `cue`, because people compare the
//! documents. The function fails for a value that has no form in OpenAPI. Constraints on further
//! fields that OpenAPI cannot express are left out.

mod disjunction;
mod document;
mod draft;
mod formats;
mod keywords;
mod merged;
mod refusal;
mod schemas;
#[cfg(test)]
mod tests;

use pravo_cue_library::encode::json;

use crate::builtin::{Failure, Function, Host, Package, Parameter};
use crate::{Kinds, Value};
use refusal::Refusal;

const FUNCTIONS: &[Function] = &[Function {
    name: "MarshalSchema",
    parameters: &[Parameter::constraint(); 2],
    result: Kinds::STRING,
    validator: false,
    code: marshal,
}];

pub(super) static OPENAPI: Package = Package {
    path: "encoding/openapi",
    functions: FUNCTIONS,
    source: "\
#Config: {
	version!:         \"3.0.0\"
	info?:            #Info
	selfContained:    bool | *false
	expandReferences: bool | *false
}
#Info: {
	title!:          string
	version!:        string
	summary?:        string
	description?:    string
	termsOfService?: string
	contact?:        #Contact
	license?:        #License
}
#Contact: {
	name?:  string
	url?:   string
	email?: string
}
#License: {
	name!: string
	url?:  string
}
",
};

/// `MarshalSchema(config, schema)`: the OpenAPI document as JSON text.
fn marshal(arguments: &[Value], host: &mut dyn Host) -> Result<Value, Failure> {
    let [Value::Handle(config), Value::Handle(schema)] = *arguments else {
        return Err(Failure::eval("the arguments are not two constraints"));
    };
    let session = host
        .session()
        .ok_or_else(|| Failure::eval("there is no evaluation to read a schema from"))?;
    match document::write(session, config, schema) {
        Ok(document) => json::compact(&document)
            .map(Value::string)
            .map_err(|_| Failure::eval("a value of the schema cannot be represented in JSON")),
        Err(Refusal::Failure(failure)) => Err(failure),
        Err(Refusal::Unknown) => Ok(Value::Partial {
            kinds: Kinds::STRING,
            unknown: true,
        }),
        Err(Refusal::Stop(stop)) => {
            session.evaluator().interrupt(stop);
            Err(Failure::incomplete("the schema is not known yet"))
        }
    }
}
