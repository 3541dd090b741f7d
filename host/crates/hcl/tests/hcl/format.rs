//! The formatter. Unless a test says otherwise, the expected texts are those of Terraform 1.11.4.

use fastrand::Rng;
use pravo_diag::{Diagnostic, SourceMap};
use pravo_hcl::limits::SYNTAX_DEPTH;
use pravo_hcl::syntax;

use crate::support::data;

fn format(text: &str) -> Result<String, Diagnostic> {
    pravo_hcl::format::format(SourceMap::new().add("main.tf", ""), text)
}

#[track_caller]
fn assert_formats(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        assert_eq!(format(text).unwrap(), *expected, "{text:?}");
    }
}

fn sample(name: &str) -> String {
    std::fs::read_to_string(data().join("format").join(name)).unwrap()
}

#[test]
fn the_sample_is_formatted_as_by_terraform() {
    let expected = sample("after.txt");
    assert_formats(&[(&sample("before.txt"), &expected), (&expected, &expected)]);
}

#[test]
fn line_ends_stay_and_a_byte_order_mark_goes() {
    assert_formats(&[
        ("", ""),
        ("a=1", "a = 1"),
        ("a=1 \n\t\n\n\t ", "a = 1\n\n\n  "),
        ("\u{feff}a=1\n", "a = 1\n"),
        ("a=1 # c \r\nbb=2\n", "a  = 1 # c \r\nbb = 2\n"),
        ("a=<<E\r\n x\r\n E \r\n", "a = <<E\r\n x\r\n E \r\n"),
        ("a=\"${<<E\r\nx\r\nE\r\n}\"\r\n", "a = <<E\r\nx\r\nE\r\n"),
    ]);
}

#[test]
fn one_layer_of_interpolation_is_removed() {
    assert_formats(&[
        (r#"a = "${"${x}"}""#, r#"a = "${x}""#),
        ("a = \"${x # one\n}\" # two\n", "a = x # one\n# two\n"),
    ]);
}

#[test]
fn what_terraform_would_damage_stays() {
    for text in [
        "b \"a$b\" \"c%d\" \"e$${f\" {}\n",
        "a = x[true][null]\n",
        "a = x.0. 1\n",
        "a = 1. e1\n",
        "a = \"${ # why\nx}\"\n",
        "a = \"${x ? # why\n1 : 2}\"\n",
        "a = \"${(x) ?\n1 : (2)}\"\n",
        "a = \"${<<E\nx\nE\n}\" # why\n",
    ] {
        assert_eq!(format(text).unwrap(), text);
    }
}

#[test]
fn a_syntax_error_is_refused() {
    for text in ["a =", "a = 1\na = 2", "b {", "a = \"x", "a = <<E\n", "/*"] {
        assert_eq!(format(text).unwrap_err().code, "hcl.syntax", "{text:?}");
    }
}

#[test]
fn depth_and_growth_are_bounded() {
    let nested = |depth| format!("a={}{}", "[\n".repeat(depth), "]\n".repeat(depth));
    assert!(format(&nested(SYNTAX_DEPTH - 1)).is_ok());
    assert_eq!(format(&nested(100_000)).unwrap_err().code, "hcl.limit");

    // Each short line would be padded to the width of the long one.
    let wide = format!("a={{\n{}=1\n{}}}", "k".repeat(40_000), "k=1\n".repeat(1000));
    assert_eq!(format(&wide).unwrap_err().code, "hcl.limit");
}

#[test]
fn the_width_of_blanks_in_code_does_not_matter() {
    let lines = [
        "block label {",
        "a = [ for x in y : - x if ! z ] # one",
        "long = f ( 1 , { k = v . w [ 0 ] } ... ) # two",
        "c = ( \n 1 - 2 \n )",
        "} \n",
    ];
    let text = lines.join(" \n ");
    let expected = format(&text).unwrap();
    for seed in 0..200 {
        let mut rng = Rng::with_seed(seed);
        let mut disturbed = String::new();
        for word in text.split_inclusive(' ') {
            disturbed.push_str(word);
            if word.ends_with(' ') && !["# ", "one ", "two "].contains(&word) {
                disturbed.push_str(rng.choice(["", " ", "\t", "  \t "]).unwrap());
            }
        }
        assert_eq!(format(&disturbed).unwrap(), expected, "seed {seed}");
    }
}

/// `format` compares the meaning itself, so a valid text that it refuses shows a fault.
#[test]
fn every_valid_mutation_of_the_sample_is_formatted_and_settles() {
    const FRAGMENTS: &[&str] = &[
        " ",
        "\t",
        "\n",
        "\r\n",
        " # c\n",
        "/* c */",
        "/*\n*/",
        "-",
        "!",
        ".0",
        " .e1",
        "[0]",
        "$",
        "%",
        "~",
        "\\\\",
        "e\u{301}",
        "${x}",
        "\"${x}\"",
        "<<E\nx\nE\n",
        "",
    ];
    let sample = sample("before.txt");
    let paragraphs: Vec<&str> = sample.split_inclusive("\n\n").collect();
    let file = SourceMap::new().add("main.tf", "");
    let mut valid = 0;
    for seed in 0..5000 {
        let mut rng = Rng::with_seed(seed);
        let mut text = rng.choice(&paragraphs).unwrap().to_string();
        for _ in 0..rng.usize(1..4) {
            let start = text.floor_char_boundary(rng.usize(..=text.len()));
            let end = text.ceil_char_boundary(start + rng.usize(..2));
            text.replace_range(start..end, rng.choice(FRAGMENTS).unwrap());
        }
        if syntax::parse(file, &text).is_err() {
            continue;
        }
        valid += 1;
        let again = |text: &str| {
            format(text).unwrap_or_else(|error| panic!("seed {seed}: {text:?}: {error:?}"))
        };
        // The second run may remove another layer of interpolation.
        let settled = again(&again(&text));
        assert_eq!(again(&settled), settled, "seed {seed}");
    }
    assert!(valid > 500, "only {valid} mutations were valid");
}
