//! Results that evaluators share.

use pravo_diag::Diagnostic;
use pravo_hcl::eval::{Evaluator, Memo, Scope};
use pravo_hcl::host::{FileView, Host as _};
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{Expression, parse_expression};
use pravo_hcl::value::{Entries, Value};

use crate::support::World;

/// An expression that is evaluated several times.
struct Repeated {
    world: World,
    expression: Expression,
    memo: Memo,
}

impl Repeated {
    fn new(text: &str) -> Self {
        let world = World::default();
        let expression = parse_expression(world.add_source("main.tf", text.into()), text).unwrap();
        Self {
            world,
            expression,
            memo: Memo::default(),
        }
    }

    /// Checks that the memo makes no difference to the result, and returns the work with it.
    fn work(&self, scope: &dyn Scope) -> usize {
        let evaluator = || Evaluator::new(&self.world, Limits::default());
        let shown = |evaluator: &Evaluator<'_>| -> Result<_, Diagnostic> {
            let value = evaluator.evaluate(&self.expression, scope)?;
            Ok(format!("{value:?} {:?}", value.wholly_unmarked()))
        };
        let sharing = evaluator().with_memo(&self.memo);
        assert_eq!(shown(&sharing), shown(&evaluator()));
        sharing.work()
    }
}

fn value(text: &str) -> Value {
    World::default().evaluate(text).unwrap()
}

#[test]
fn what_does_not_depend_on_the_instance_is_evaluated_once() {
    let all = value(r#"{for n in range(300) : "k${n}" => {id = n}}"#);
    for text in [
        "keys(all)[i]",
        "element(values(all)[*].id, i)",
        "[for one in all : one.id][i]",
        "keys([all, all][i])[0]",
        r#"(true ? all : {})["k${i}"]"#,
    ] {
        let repeated = Repeated::new(text);
        let [first, second] = [0, 1].map(|i: usize| {
            repeated.work(&Entries::from([
                ("all".into(), all.clone()),
                ("i".into(), i.into()),
            ]))
        });
        assert!(first > 300 && second < 50, "{text}: {first}, {second}");
    }
}

#[test]
fn similar_inputs_are_told_apart() {
    let inputs = [
        "0",
        "-0",
        "\"0\"",
        "sensitive(0)",
        "null",
        "tostring(null)",
        "[0]",
        "tolist([0])",
        "toset([0])",
        "{a = 0}",
        "{b = 0}",
        "tomap({a = 0})",
        "sensitive({a = 0})",
        "{a = sensitive(0)}",
        "local.u_string",
        "\"a-${local.u_string}\"",
        "range(100)",
        "concat(range(99), [0])",
    ]
    .map(value);
    for text in [
        "[for n in range(30) : x]",
        "[for n in range(30) : x.a]",
        "try([for n in range(30) : x.a], 1)",
        "[for x in [x, 1] : [for n in range(30) : x]]",
        "concat(range(100), [x])",
        "[[for n in range(30) : true || x.a], can([for n in range(30) : true || x.a])]",
    ] {
        let repeated = Repeated::new(text);
        for input in inputs.iter().chain(inputs.iter().rev()) {
            repeated.work(&Entries::from([("x".into(), input.clone())]));
        }
    }
}

fn view(generation: usize, download: Option<&str>) -> Option<FileView> {
    Some(FileView {
        generation,
        download: download.map(Into::into),
    })
}

#[test]
fn only_answers_that_cannot_change_are_reused() {
    for (call, is_reused) in [
        ("uuid()", false),
        ("timestamp()", false),
        ("provider::test::first(local.u_string)", false),
        ("provider::test::first(1)", true),
    ] {
        let mut repeated = Repeated::new(&format!("[for n in range(100) : {call}]"));
        repeated.world.view = view(0, None);
        repeated.work(&repeated.world);
        assert_eq!(repeated.work(&repeated.world) < 100, is_reused, "{call}");
    }
}

#[test]
fn files_are_read_again_unless_the_view_is_the_same() {
    let mut repeated = Repeated::new(r#"[for n in range(100) : fileexists("a")]"#);
    for (view, is_reused) in [
        (view(0, None), false),
        (view(0, None), true),
        (view(1, None), false),
        (view(1, Some("module")), false),
        (None, false),
        (None, false),
    ] {
        repeated.world.view.clone_from(&view);
        assert_eq!(repeated.work(&repeated.world) < 100, is_reused, "{view:?}");
    }
}
