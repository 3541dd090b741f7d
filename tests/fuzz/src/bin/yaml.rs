//! YAML in the dialects of CUE, Kubernetes and Terraform.
#![no_main]

#[allow(dead_code)]
#[path = "../../../../host/crates/hcl/tests/hcl/support.rs"]
mod support;

use libfuzzer_sys::{Corpus, fuzz_target};
use pravo_cue_library::data::{self, Document, Format, Located, MAXIMUM_DEPTH};
use pravo_cue_library::encode;
use pravo_diag::{Diagnostic, FileId};
use pravo_hcl::eval::{Evaluator, Scope};
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{self, Reference};
use pravo_hcl::value::Value;

const LIMITS: Limits = Limits {
    work: 50_000,
    size: 5_000,
};

fuzz_target!(|input: &[u8]| -> Corpus { pravo_fuzz::run(input, 128, check) });

fn check(input: &[u8]) {
    let text = &*String::from_utf8_lossy(input);
    check_terraform(text);
    for document in Document::go_yaml(text).unwrap_or_default() {
        check_places(document.root(), text, 0);
    }
    for document in Document::cue_yaml(text).unwrap_or_default() {
        check_places(document.root(), text, 0);
        document.root().expression(FileId(0));
        let value = document.root().value();
        let written = encode::yaml::document(value).unwrap();
        // Like `cue`, pravo writes a field named `<<` as a merge key.
        if written.contains("<<:") {
            continue;
        }
        let read = data::decode(Format::Yaml, written.as_bytes()).expect(&written);
        assert_eq!(read, std::slice::from_ref(value), "{written:?}");
    }
}

fn check_places(part: Located<'_>, text: &str, depth: usize) {
    assert!(depth <= MAXIMUM_DEPTH);
    for range in [part.range(), part.label()] {
        assert!(text.get(range).is_some(), "{part:?}");
    }
    for inner in part.elements().chain(part.fields().map(|(_, field)| field)) {
        check_places(inner, text, depth + 1);
    }
}

fn check_terraform(text: &str) {
    let Ok(value) = evaluate("yamldecode(it)", &Value::string(text)) else {
        return;
    };
    match evaluate("yamldecode(yamlencode(it))", &value) {
        Ok(read) => assert!(is_same(&read, &value), "{read:?}, {value:?}"),
        Err(error) => assert_eq!(error.code, "hcl.limit", "{error:?}"),
    }
}

/// As in Terraform, a null may lose its type, and an infinity becomes a string.
fn is_same(read: &Value, written: &Value) -> bool {
    match written.items().count() {
        0 if written.as_number().is_some_and(|it| it.is_infinite()) => true,
        0 => read.equals(written) == Some(true),
        count => {
            read.items().count() == count
                && read
                    .items()
                    .zip(written.items())
                    .all(|(a, b)| is_same(&a.0, &b.0) && is_same(a.1, b.1))
        }
    }
}

fn evaluate(expression: &str, it: &Value) -> Result<Value, Diagnostic> {
    let expression = syntax::parse_expression(FileId(0), expression).unwrap();
    Evaluator::new(&support::World::default(), LIMITS).evaluate(&expression, &Only(it))
}

/// A scope in which every name has the same value.
struct Only<'a>(&'a Value);

impl Scope for Only<'_> {
    fn resolve(&self, _: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        Ok((self.0.clone(), 0))
    }
}
