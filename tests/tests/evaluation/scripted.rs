//! The properties with a scripted engine, which is fast enough for thousands of seeds. It answers
//! the questions in a random order.

use std::sync::Arc;

use pravo_cue::export::{self, json, values};
use pravo_cue::program::{self, LoadedPackage, Loader};
use pravo_cue::session::{Limits, Session, Want};
use pravo_cue::syntax::parse_file;
use pravo_diag::{Diagnostic, SourceMap};

use super::engine::{Delivery, Run, converse};
use super::generator::{generate, silent_slip, slip};
use super::project::{Form, Objects, Project, objects_in};
use super::seeds::for_each_seed;

const SEEDS: u64 = 200;

#[test]
fn objects_do_not_depend_on_where_a_value_comes_from() {
    let minimums = [
        ("known in the plan", 90),
        ("known in the apply", 25),
        ("refused for unknown addresses", 20),
    ];
    for_each_seed(SEEDS, &minimums, |seed| {
        let project = generate(seed);
        let outcome = check_sources(&project, seed);
        outcome.map_err(|fault| format!("{fault}\n{}", project.listing()))
    });
}

#[test]
fn no_plan_changes_an_object_after_a_slip() {
    // A harmless slip is rare, and it would be just as right to refuse it.
    let minimums = [("refused", 100)];
    for_each_seed(SEEDS, &minimums, |seed| {
        let project = generate(seed);
        let Some(slipped) = slip(&project, seed).filter(|slipped| plain_objects(slipped).is_none())
        else {
            return Ok("no slip");
        };
        let outcome = check_slip(&project, &slipped, seed);
        outcome.map_err(|fault| format!("{fault}\n{}", slipped.listing()))
    });
}

#[test]
fn no_plan_changes_an_object_after_a_slip_that_plain_cue_accepts() {
    for_each_seed(SEEDS, &[("refused", 10)], |seed| {
        let project = generate(seed);
        let Some(slipped) = silent_slip(&project, seed) else {
            return Ok("no slip");
        };
        let outcome = check_slip(&project, &slipped, seed);
        outcome.map_err(|fault| format!("{fault}\n{}", slipped.listing()))
    });
}

fn check_sources(project: &Project, seed: u64) -> Result<&'static str, String> {
    let expected = plain_objects(project).ok_or("plain evaluation fails")?;
    for (form, run) in [
        (Form::Literal, Run::FirstPlan),
        (Form::Sourced, Run::Apply),
        (Form::Sourced, Run::LaterPlan),
    ] {
        let found = converse(project, form, run, Delivery::Batches(seed))?;
        if found != expected {
            return Err(format!("wrong objects\n{}", differences(&expected, &found)));
        }
    }
    converse(
        project,
        Form::Sourced,
        Run::Validate,
        Delivery::Batches(seed),
    )?;
    let mut planned = match converse(
        project,
        Form::Sourced,
        Run::FirstPlan,
        Delivery::Batches(seed),
    ) {
        Err(error)
            if project.has_unknown_addresses && error.contains("must be known when planning") =>
        {
            return Ok("refused for unknown addresses");
        }
        planned => planned?,
    };
    let outcome = if planned == expected {
        "known in the plan"
    } else {
        "known in the apply"
    };
    for (address, attributes) in &mut planned {
        attributes.retain(|name, value| {
            let applied = expected.get(address).and_then(|object| object.get(name));
            *value = value.take().or_else(|| applied?.clone());
            value.is_some()
        });
    }
    if planned == expected {
        Ok(outcome)
    } else {
        Err(format!(
            "the plan differs from the apply\n{}",
            differences(&expected, &planned)
        ))
    }
}

fn check_slip(project: &Project, slipped: &Project, seed: u64) -> Result<&'static str, String> {
    let before = plain_objects(project).ok_or("plain evaluation fails")?;
    let [literal, sourced] = [Form::Literal, Form::Sourced]
        .map(|form| converse(slipped, form, Run::LaterPlan, Delivery::Batches(seed)));
    if let Some(after) = literal
        .iter()
        .chain(&sourced)
        .find(|after| **after != before)
    {
        return Err(format!(
            "the plan changes objects\n{}",
            differences(&before, after)
        ));
    }
    if converse(
        slipped,
        Form::Literal,
        Run::Validate,
        Delivery::Batches(seed),
    )
    .is_ok()
        != literal.is_ok()
    {
        return Err("validate and plan disagree".to_owned());
    }
    Ok(if literal.is_ok() {
        "harmless"
    } else {
        "refused"
    })
}

pub fn differences(expected: &Objects, found: &Objects) -> String {
    let only_in = |one: &Objects, other: &Objects| {
        let different = one
            .iter()
            .filter(|(address, object)| other.get(*address) != Some(object));
        format!("{:?}", Vec::from_iter(different))
    };
    format!(
        "expected {}\nfound {}",
        only_in(expected, found),
        only_in(found, expected)
    )
}

/// What `pravo eval` exports.
fn plain_objects(project: &Project) -> Option<Objects> {
    struct Standard;
    impl Loader for Standard {
        fn package(
            &mut self,
            path: &str,
            _: &mut SourceMap,
        ) -> Result<LoadedPackage, Box<Diagnostic>> {
            Ok(LoadedPackage::Standard(
                pravo_cue::packages::package(path).unwrap(),
            ))
        }
    }
    let mut sources = SourceMap::new();
    let files = Vec::from_iter(project.files(Form::Plain).into_iter().map(|(name, text)| {
        let id = sources.add(name, text);
        parse_file(&sources, id, &Default::default()).file
    }));
    let program = program::build("", &files, &mut Standard, &mut sources);
    let mut session = Session::new(Arc::new(program), Limits::default());
    let root = session.root();
    session.want(root, Want::Final);
    session.run().unwrap();
    let tree = export::tree_of(&mut session, root, &sources).ok()?;
    let text = json::compact(&values::concrete(&tree).ok()?).ok()?;
    Some(objects_in(&serde_json::from_str(&text).unwrap()))
}
