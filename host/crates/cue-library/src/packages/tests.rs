//! Tests of the standard packages.

use crate::builtin::{Demand, Failure, Host, Openness};
use crate::{Node, Value, packages};

struct NoHost;

impl Host for NoHost {
    fn accepts(&mut self, _: Node, _: &Value, _: Demand) -> Result<(), Failure> {
        Err(Failure::eval("no constraint"))
    }

    fn less(&mut self, _: Node, x: &Value, y: &Value) -> Result<bool, Failure> {
        match (x, y) {
            (Value::Number(x), Value::Number(y)) => {
                Ok(x.compare(y) == Some(std::cmp::Ordering::Less))
            }
            _ => Err(Failure::eval("not numbers")),
        }
    }

    fn openness(&mut self, _: usize) -> Openness {
        Openness::default()
    }

    fn validates(&self) -> bool {
        true
    }

    fn alike(&mut self, a: Node, b: Node) -> bool {
        a == b
    }

    fn null_by_default(&mut self) -> Value {
        Value::Null
    }

    fn budget(&self) -> usize {
        1 << 20
    }

    fn work(&mut self, _: usize) -> Result<(), Failure> {
        Ok(())
    }
}

fn from_json(text: &str) -> Value {
    super::json::unmarshal(text).expect("a JSON text")
}

/// Calls a function with arguments given as JSON; the result as JSON, bytes as a string.
fn call(path: &str, name: &str, arguments: &str) -> String {
    let package = packages::package(path).expect("a package");
    let function = package
        .functions
        .iter()
        .find(|function| function.name == name)
        .expect("a function");
    let arguments = match from_json(arguments) {
        Value::List(mut arguments) => {
            for (argument, parameter) in arguments.iter_mut().zip(function.parameters) {
                if parameter.constraint {
                    *argument = Value::Handle(Node(0));
                }
            }
            arguments
        }
        _ => panic!("arguments are a list"),
    };
    match (function.code)(&arguments, &mut NoHost) {
        Ok(Value::Bytes(bytes)) => format!("bytes {}", String::from_utf8_lossy(&bytes)),
        Ok(Value::Number(number)) => number.to_string(),
        Ok(value) => crate::encode::json::compact(&value).expect("a concrete value"),
        Err(Failure::Eval(_)) => "error".to_owned(),
        Err(Failure::Incomplete(_)) => "incomplete".to_owned(),
        Err(Failure::Limit(_)) => "limit".to_owned(),
    }
}

/// Calls by package: a function, a list of its arguments, and the result.
const CALLS: &str = include_str!("calls.txt");

#[test]
fn calls() {
    let mut path = "";
    for line in CALLS.lines().filter(|line| !line.is_empty()) {
        let Some(written) = line.strip_prefix('\t') else {
            path = line;
            continue;
        };
        let (name, written) = written.split_once(' ').expect("arguments");
        let (arguments, expected) = written.rsplit_once(" → ").expect("a result");
        assert_eq!(
            call(path, name, arguments),
            expected,
            "{path}.{name}({arguments})"
        );
    }
}

#[test]
fn hashes() {
    let package = packages::package("crypto/sha256").expect("a package");
    let sum = package
        .functions
        .iter()
        .find(|function| function.name == "Sum256")
        .expect("a function");
    let Ok(Value::Bytes(bytes)) = (sum.code)(&[Value::string("abc")], &mut NoHost) else {
        panic!("no bytes")
    };
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(
        hex,
        "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
    );
}

#[test]
fn wrong_arguments_never_panic() {
    let values = [
        Value::Null,
        Value::Bool(true),
        Value::integer(-1),
        Value::integer(i64::MAX),
        Value::integer(i64::MIN),
        from_json("1e400"),
        from_json("123456789012345678901234567890"),
        Value::string(""),
        Value::string("é%("),
        from_json("[]"),
        from_json("[[1], \"a\"]"),
        from_json("{}"),
        Value::Handle(Node(0)),
    ];
    for path in packages::paths() {
        for function in packages::package(path).expect("a package").functions {
            for count in 0..4 {
                for first in &values {
                    for rest in &values {
                        let mut arguments = vec![first.clone()];
                        arguments.resize(count, rest.clone());
                        let _ = (function.code)(&arguments, &mut NoHost);
                    }
                }
            }
        }
    }
}

#[test]
fn sources_are_cue_and_names_are_unique() {
    for path in packages::paths() {
        let package = packages::package(path).expect("a package");
        let mut sources = pravo_diag::SourceMap::new();
        let file = sources.add(path, package.source);
        assert!(
            pravo_cue_syntax::parse_file(&sources, file, &Default::default())
                .diagnostics
                .is_empty(),
            "{path}"
        );
        let names: std::collections::HashSet<_> = package
            .functions
            .iter()
            .map(|function| function.name)
            .collect();
        assert_eq!(names.len(), package.functions.len(), "{path}");
    }
}
