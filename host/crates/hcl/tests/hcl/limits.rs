//! Hostile input ends in an error, and ordinary input takes work in proportion to its size.

use pravo_diag::FileId;
use pravo_hcl::eval::Evaluator;
use pravo_hcl::limits::{Limits, SYNTAX_DEPTH, VALUE_DEPTH};
use pravo_hcl::syntax::{parse, parse_expression, parse_json};

use crate::support::World;

const SMALL: Limits = Limits {
    work: 200_000,
    size: 20_000,
};

const NESTINGS: [(&str, &str, &str); 12] = [
    ("(", "1", ")"),
    ("[", "1", "][0]"),
    ("{ a = ", "1", " }.a"),
    ("-", "1", ""),
    ("abs(", "1", ")"),
    ("\"a${", "1", "}\""),
    ("true ? 1 : ", "1", ""),
    ("[0][", "0", "]"),
    ("[for x in [1] : ", "x", "][0]"),
    ("true || false && 1 == 1 < 1 + 1 * try(", "1", ")"),
    ("\"%{ if true }${", "1", "}%{ endif }\""),
    ("<<E\n${", "1", "}\nE\n"),
];

fn nested((before, middle, after): (&str, &str, &str), depth: usize) -> String {
    [&before.repeat(depth), middle, &after.repeat(depth)].concat()
}

/// `x` is the result of the step before.
fn repeated(start: &str, step: &str, times: usize) -> String {
    (0..times).fold(start.to_owned(), |inner, _| {
        format!("[for x in {inner} : {step}]")
    })
}

fn assert_stopped(text: &str) {
    let result = World::default().evaluate_within(&format!("try({text}, 0)"), SMALL);
    assert_eq!(
        result.map(drop).map_err(|error| error.code),
        Err("hcl.limit".to_owned()),
        "{text:.200}"
    );
}

#[test]
fn deep_syntax_is_refused() {
    for nesting in NESTINGS {
        assert_stopped(&nested(nesting, 10_000));
    }
    assert_stopped(&nested(("", "[]", "[*]"), 10_000));
    assert_stopped(&format!(
        "\"{}\"",
        nested(("%{ if true }", "", "%{ endif }"), 10_000)
    ));
    assert_eq!(
        parse(FileId(0), &nested(("a {\n", "", "}\n"), 10_000))
            .unwrap_err()
            .code,
        "hcl.limit"
    );
    assert_eq!(
        parse_json(FileId(0), &nested(("{\"a\":", "1", "}"), 10_000))
            .unwrap_err()
            .code,
        "hcl.limit"
    );
}

#[test]
fn the_deepest_input_fits_on_a_small_stack() {
    let check = || {
        for nesting in NESTINGS {
            let deepest = (0..=SYNTAX_DEPTH)
                .rev()
                .map(|depth| nested(nesting, depth))
                .find(|text| parse_expression(FileId(0), text).is_ok());
            World::default().evaluate(&deepest.unwrap()).unwrap();
        }
        let [a, b] = ["1", "sensitive(\"a\")"]
            .map(|leaf| nested(("[{ a = ", leaf, " }]"), VALUE_DEPTH / 2 - 1));
        for usage in [
            "true ? A : B",
            "A == A",
            "toset([A, B])",
            "yamldecode(yamlencode(A))",
            "jsondecode(jsonencode(B))",
            "ephemeralasnull(A)",
        ] {
            World::default()
                .evaluate(&usage.replace('A', &a).replace('B', &b))
                .unwrap();
        }
    };
    std::thread::Builder::new()
        .stack_size(512 << 10)
        .spawn(check)
        .unwrap()
        .join()
        .unwrap();
}

#[test]
fn values_that_grow_are_stopped() {
    for step in [
        "[x, x]",
        "{ a = x, b = x }",
        "\"${x}${x}\"",
        "jsonencode(jsonencode(x))",
        "replace(x, \"\", x)",
        "replace(x, \"/.*/\", \"$0$0\")",
    ] {
        assert_stopped(&repeated("[\"ab\"]", step, 60));
    }
    assert_stopped(&repeated("[1]", "[[x]]", 60));
    assert_stopped(&repeated("[[1]]", "concat(x, x)", 60));
    let aliases: String = (0..60)
        .map(|level| format!("- &a{} [*a{level}, *a{level}]\\n", level + 1))
        .collect();
    for text in [
        "indent(1e15, \"\\n\")",
        "format(\"%999999999999s\", 1)",
        "format(\"%.999999999999f\", 1)",
        "setproduct(range(1000), range(1000), range(1000))",
        "join(format(\"%99999s\", 1), range(1000))",
        "split(\"\", format(\"%99999s\", 1))",
        "regexall(\"\", format(\"%99999s\", 1))",
        "jsondecode(replace(format(\"%999s\", 1), \" \", \"[\"))",
        "yamldecode(replace(format(\"%999s\", 1), \" \", \"- \"))",
        &format!("yamldecode(\"- &a0 1\\n{aliases}\")"),
    ] {
        assert_stopped(text);
    }
}

#[test]
fn long_computations_are_stopped() {
    assert_stopped(&nested(
        ("[for x in [1, 2, 3] : 1 if length(", "[]", ") > 9]"),
        40,
    ));
    assert_stopped("[for x in range(1000) : length(regexall(\"a{${x}}\", \"\"))]");
    let applying = World {
        is_applying: true,
        ..World::default()
    };
    assert_eq!(
        applying.evaluate("bcrypt(\"a\", 31)").unwrap_err().code,
        "hcl.limit"
    );
}

#[test]
fn an_evaluator_goes_on_after_a_value_that_is_too_large() {
    let world = World::default();
    let evaluator = Evaluator::new(&world, SMALL);
    let evaluate = |text| evaluator.evaluate(&parse_expression(FileId(0), text).unwrap(), &world);
    assert!(evaluate("indent(1e15, \"\\n\")").is_err());
    assert!(evaluate("1").is_ok());
}

#[test]
fn numbers_out_of_range_are_refused() {
    for text in [
        "1e999999999",
        "1e-30000",
        "tonumber(\"1e9999\")",
        &repeated("[3]", "x * x", 60),
        &"9".repeat(100_000),
    ] {
        assert!(World::default().evaluate(text).is_err(), "{text:.50}");
    }
}

#[test]
fn work_grows_like_the_input() {
    let work = |shape: &str, count: usize| {
        let items: String = (0..count)
            .map(|index| format!("k{index} = {{ a = {index} }}, "))
            .collect();
        let text =
            format!("[for m in [{{ {items} }}] : {shape}]").replace("CHAIN", &" + 1".repeat(count));
        let world = World::default();
        let evaluator = Evaluator::new(&world, Limits::default());
        evaluator
            .evaluate(&parse_expression(FileId(0), &text).unwrap(), &world)
            .unwrap();
        evaluator.work()
    };
    for shape in [
        "0 CHAIN",
        "[for k in keys(m) : [m[k].a, lookup(m, k, null), length(m), try(m.nothing, 0)]]",
        "[for l in [values(m)] : [for i, _ in l : element(l, i)]]",
        "true ? m : {}",
        "distinct(setunion(values(m), values(m)))",
        "merge([for k, v in m : { (k) = v }]...)",
        "yamldecode(yamlencode(jsondecode(jsonencode(m))))",
        "\"%{ for k, v in m }${k}%{ endfor }\"",
    ] {
        assert!(work(shape, 1000) < 5 * work(shape, 250), "{shape}");
    }
}

#[test]
fn only_the_first_errors_search_a_large_map_for_a_similar_key() {
    let text = r#"{for n in range(1000) : "key${n}" => n}.kye1"#;
    let world = World::default();
    let file = world.sources.borrow_mut().add("main.tf", text);
    let expression = parse_expression(file, text).unwrap();
    let help = |errors| {
        let evaluator = Evaluator::new(&world, Limits::default()).after(0, errors);
        evaluator.evaluate(&expression, &world).unwrap_err().help
    };
    assert_eq!([20, 200].map(help), ["did you mean \"key1\"?", ""]);
}
