//! What depends on what.

use super::*;

#[test]
fn a_reference_is_a_dependency_and_carries_its_value() {
    let text = "pet: $random.#Resource.random_pet & {length: 2}\nnote: \
                $local.#Resource.local_file & {filename: \"n\", content: \"pet: \
                \\(pet.id)\"}\ngreeting: \"hello, \\(pet.id)\"";
    let told = tell(text, &unknown);
    assert_eq!(told.asked, ["pet.id"]);
    assert_eq!(
        told.body("note").config.attribute("content"),
        &Value::Unknown
    );
    assert_eq!(told.edges("note"), "pet | ");
    let told = tell(text, &|_| known("clever-fox"));
    assert_eq!(
        told.body("note").config.attribute("content"),
        &"pet: clever-fox".into()
    );
    assert_eq!(
        output(text, Some("greeting"), &|_| known("fox"))
            .unwrap()
            .value,
        "hello, fox".into()
    );
}

#[test]
fn configured_attributes_read_as_configured_and_count_as_edges() {
    let text = "pet: $random.#Resource.random_pet & {length: 2}\nother: \
                $random.#Resource.random_pet & {length: pet.length}\nlet l = other.length\nthird: \
                $random.#Resource.random_pet & {length: l + 1}\nplain: third.length\nfourth: \
                $random.#Resource.random_pet & {length: plain}";
    let told = tell(text, &no_answer);
    assert_eq!(told.edges("other"), "pet | ");
    assert_eq!(told.edges("third"), "other | ");
    assert_eq!(told.edges("fourth"), "third | ");
    assert_eq!(
        told.body("fourth").config.attribute("length"),
        &Value::integer(3)
    );
}

#[test]
fn what_a_body_reads_by_what_is_no_part_of_it_counts_as_edges() {
    let pets = "pets: {a: $random.#Resource.random_pet & {length: 1}, b: \
                $random.#Resource.random_pet & {length: 2}}\n";
    for body in [
        "prefix: \"\\([for p in pets {p.id}][0])\\([for p in pets {p.id}][1])\"",
        "let all = [for p in pets {p.id}]\n prefix: all[0] + all[1]",
        "_all: [for p in pets {p.id}]\n prefix: _all[0] + _all[1]",
        "#all: {for k, p in pets {(k): p.id}}\n prefix: #all.a + #all.b",
        "prefix: \"\\({x: pets.a.id, y: pets.b.id}.x)\\([pets.b.id][0])\"",
    ] {
        let told = tell(
            &format!(
                "{pets}x: $random.#Resource.random_pet & {{{body}}}\ny: \
                 $random.#Resource.random_pet & {{prefix: x.prefix}}"
            ),
            &|_| known("k"),
        );
        assert_eq!(
            (told.edges("x"), told.edges("y")),
            ("pets.a pets.b | ".to_owned(), "x | ".to_owned()),
            "{body}"
        );
    }
}

#[test]
fn depends_on_is_read_by_where_it_points() {
    let text = "old: {\n\ta: $local.#Resource.local_file & {filename: \"a.txt\", content: \
                \"a\"}\n\tb: $local.#Resource.local_file & {filename: \"b.txt\", content: \"b\", \
                $depends_on: [a]}\n\tc: $local.#Resource.local_file & {filename: \"c.txt\", \
                $depends_on: [old, pet.id, alias]}\n}\nalias: old.b\npet: \
                $random.#Resource.random_pet & {length: 2}";
    let told = tell(text, &no_answer);
    assert_eq!(told.edges("old.b"), " | old.a");
    assert_eq!(told.edges("old.c"), " | old.a old.b pet");
    for each in ["x", "x.id"] {
        let text = format!(
            "{text}\nlast: $random.#Resource.random_pet & {{$depends_on: [for x in [old.a, pet] \
             {{{each}}}]}}"
        );
        assert_eq!(
            tell(&text, &unknown).edges("last"),
            " | old.a pet",
            "{each}"
        );
    }
    check_refused(
        "x: $random.#Resource.random_pet & {$depends_on: [\"pet\"]}",
        &unknown,
        &[
            "x: an element of $depends_on does not refer to a resource",
            "main.cue:13:50",
        ],
    );
}

#[test]
fn depends_on_may_name_a_group_whose_members_are_not_known_yet() {
    let dependencies = |group: &str, demand: Demand| {
        let text = format!(
            "pet: $random.#Resource.random_pet\ngroup: {group}\nlast: \
             $random.#Resource.random_pet & {{$depends_on: [group]}}"
        );
        drive(&mut *open_for(&text, &Purpose::inspect(demand))?, &unknown)
            .map(|told| told.edges("last"))
    };
    let optional = "{if pet.id == \"a\" {member: $random.#Resource.random_pet}}";
    for demand in [Demand::Nothing, Demand::Meta] {
        assert_eq!(dependencies(optional, demand.clone()).unwrap(), " | ");
        assert_eq!(
            dependencies(&format!("{{inner: {optional}}}"), demand.clone()).unwrap(),
            " | "
        );
        assert!(
            dependencies("{name: \"a\"}", demand)
                .unwrap_err()
                .contains("does not refer to a resource")
        );
    }
    assert!(dependencies(optional, Demand::All).is_err());
}

#[test]
fn what_is_nested_may_be_named_in_depends_on() {
    let nested = |pointer: &str| {
        format!(
            "pet: $random.#Resource.random_pet & {{\n\tlength: 1\n\t_a: {{b: \
             $random.#Resource.random_pet & {{length: 2}}}}\n\t$depends_on: [{pointer}]\n}}"
        )
    };
    for pointer in ["_a", "_a.b", "_a.b.length"] {
        let told = tell(&nested(pointer), &no_answer);
        assert_eq!(
            told.body("pet")
                .references
                .iter()
                .map(|address| address.to_string())
                .collect::<Vec<_>>(),
            ["pet._a.b"],
            "{pointer}"
        );
    }
    check_refused(&nested("pet"), &unknown, &["cycle: pet -> pet"]);
}

#[test]
fn cycles_name_every_address() {
    let text = "a: $random.#Resource.random_pet & {keepers: k: b.id}\nb: \
                $random.#Resource.random_pet & {keepers: k: c.id}\nc: \
                $random.#Resource.random_pet & {keepers: k: a.id}\nd: \
                $random.#Resource.random_pet & {keepers: k: a.id}";
    let error = refused(text, &unknown);
    assert!(
        error.starts_with("\nError: cycle: a -> b -> c -> a\n"),
        "{error}"
    );
    // This also holds if there are only references, which have no value to wait for.
    let text = "a: $random.#Resource.random_pet & {prefix: b.prefix}\nb: \
                $random.#Resource.random_pet & {prefix: c}\nc: a.prefix";
    check_refused(
        text,
        &unknown,
        &[
            "\nError: cycle: a -> b -> a\n",
            "main.cue:13:1",
            "main.cue:14:1",
        ],
    );
    check_refused(
        "a: $random.#Resource.random_pet & {prefix: a.id}",
        &unknown,
        &["\nError: cycle: a -> a\n"],
    );
}

/// Chains of ten, from a definition and a comprehension, over two instances.
fn chains(count: usize) -> String {
    format!(
        "$second: rnd.#Provider\n#Chain: {{\n\tp:  rnd.#Provider\n\tn0: p.#Resource.random_pet & \
         {{length: 1, prefix: \"start\"}}\n{}}}\nchains: [for i in list.Range(0, {}, 1) {{#Chain \
         & {{p: $second}}}}]\n",
        (1..10)
            .map(|i| format!(
                "\tn{i}: p.#Resource.random_pet & {{length: {i}, prefix: n{}.id}}\n",
                i - 1
            ))
            .collect::<String>(),
        count / 10,
    )
}

#[test]
fn work_grows_with_the_number_of_resources() {
    let sizes: Vec<usize> = std::env::var("PRAVO_SCALE").map_or(vec![100, 1_000], |text| {
        text.split(',').map(|size| size.parse().unwrap()).collect()
    });
    for size in sizes {
        let text = chains(size);
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(
            directory.path().join("main.cue"),
            format!("{}{text}", HEAD.replace("import (", "import (\n\t\"list\"")),
        )
        .unwrap();
        let root = Root::load(directory.path(), &Options::default()).unwrap();
        let start = std::time::Instant::now();
        let mut specification = root
            .converse(&schemas, &Purpose::default(), None)
            .unwrap_or_else(|rejected| {
                panic!(
                    "{}",
                    render_all(
                        &rejected.diagnostics,
                        &rejected.sources,
                        pravo_diag::Style::default()
                    )
                )
            });
        let told = drive(&mut *specification, &|question| known(question))
            .unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(told.bodies.len(), size);
        assert_eq!(told.edges("chains[3].n7"), "chains[3].n6 | ");
        println!(
            "{size}: {:?}, {:?} each",
            start.elapsed(),
            start.elapsed() / u32::try_from(size).unwrap()
        );
    }
}

#[test]
fn everything_that_a_body_refers_to_is_a_dependency() {
    let a = "a: $random.#Resource.random_pet & {prefix: \"x\"}\nb: $random.#Resource.random_pet & ";
    let cases = [
        "{_who: a.id}",
        "{_who: a}",
        "{_who: x: a.prefix}",
        "{_who: a.id, prefix: _who}",
        "{let w = a.id, prefix: w}",
        "{prefix: [if a.id == \"y\" {\"y\"}, \"n\"][0]}",
        "{prefix: *a.prefix | \"none\"}",
        "{prefix: *a.id | \"none\"}",
        "{prefix: {p: a.id}.p}",
    ];
    for case in cases {
        assert_eq!(
            tell(&format!("{a}{case}"), &|_| known("x")).edges("b"),
            "a | ",
            "{case}"
        );
    }
}

#[test]
fn what_depends_on_itself_is_a_cycle() {
    check_refused(
        "a: $random.#Resource.random_pet & {$depends_on: [a]}",
        &unknown,
        &["cycle: a -> a", "main.cue:13:", "quote its label"],
    );
}
