//! `templatefile` and `templatestring`. A template cannot call either, so there is no recursion.

use std::rc::Rc;
use std::sync::Arc;

use pravo_diag::{Diagnostic, codes};

use super::arguments::{Arguments, invalid};
use super::files;
use super::signature::{ANY, Function, Kind, Reach, STRING, function};
use crate::eval::Place;
use crate::failure::{Failure, Result, fail, quoted};
use crate::syntax::{Expression, Origin, Parser, is_identifier, parse_template};
use crate::types::{Type, convert};
use crate::value::Value;

pub(super) const FUNCTIONS: &[Function] = &[
    function("templatefile", &[STRING, ANY], Kind::Any, |a| {
        render(a, &*load(a)?, Place::TemplateFile)
    })
    .nullable()
    .reaching(Reach::TemplateFiles),
    function("templatestring", &[ANY, ANY], Kind::String, render_string).reaching(Reach::Templates),
];

/// A template that is too large or too deep to parse stops the evaluation, like any other limit.
fn inside<T>(a: &Arguments<'_>, result: std::result::Result<T, Diagnostic>) -> Result<T> {
    result.or_else(|error| match error.code.as_str() {
        codes::HCL_LIMIT => a.budget().exceed(error.summary),
        _ => Err(Failure {
            cause: Some(error.into()),
            ..Failure::new("the template has an error")
        }),
    })
}

fn load(a: &Arguments<'_>) -> Result<Rc<Expression>> {
    let path = files::path(a)?;
    let cache = &a.evaluator.caches.templates;
    if let Some(template) = cache.borrow().get(&path) {
        a.evaluator.note_file_use();
        return Ok(template.clone());
    }
    let text: Arc<str> = files::text(a)?.into();
    a.budget().spend(text.len())?;
    let template = Rc::new(inside(
        a,
        parse_template(a.files().add_source(&path, text.clone()), &text),
    )?);
    cache.borrow_mut().insert(path, template.clone());
    Ok(template)
}

fn render(a: &Arguments<'_>, template: &Expression, place: Place) -> Result<Value> {
    let variables = a.entries(1)?;
    if let Some(name) = variables.keys().find(|name| !is_identifier(name)) {
        return Err(invalid(
            1,
            format!("{} cannot be the name of a variable", quoted(name)),
        ));
    }
    match inside(a, a.evaluator.run(template, variables, place))? {
        result if result.is_null() => fail("the result of the template is null"),
        result => Ok(result),
    }
}

fn render_string(a: &Arguments<'_>) -> Result<Value> {
    let text = a.text(0)?;
    a.budget().spend(text.len())?;
    let template = inside(
        a,
        Parser::new(text, Origin::Derived(a.span)).and_then(|mut parser| parser.whole_template()),
    )?;
    convert(
        &render(a, &template, Place::TemplateString)?,
        &Type::String,
        a.budget(),
    )
}
