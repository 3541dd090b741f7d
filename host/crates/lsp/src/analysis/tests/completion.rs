use pravo_specification::package::{Selection, provider_package};

use super::*;

/// Each expected word is a label that is offered. `^` means that it comes first, and `-` that it is
/// not offered.
fn check(cases: &[(&str, &str)]) {
    let mut failures = Vec::new();
    for (source, expected) in cases {
        let labels: Vec<String> = complete(source)
            .into_iter()
            .map(|item| item.label)
            .collect();
        let holds = |word: &str| match word.split_at(1) {
            ("-", absent) => labels.iter().all(|label| label != absent),
            ("^", first) => labels.first().is_some_and(|label| label == first),
            _ => labels.iter().any(|label| label == word),
        };
        if !expected.split_whitespace().all(holds)
            || expected.is_empty() != labels.is_empty()
            || labels.iter().any(|label| label.contains("atCursor"))
        {
            failures.push(format!("{source:?}: expected {expected}, found {labels:?}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn providers_offer_their_types_and_settings() {
    check(&[
        ("p: aws.‸", "^#Provider"),
        (
            "a: $aws.‸",
            "#Resource #Data #Ephemeral region -#Action -$allow",
        ),
        (
            "a: $aws.#Resource.‸",
            "aws_instance aws_lb_listener -aws_ami",
        ),
        ("a: $aws.#Data.aws_‸ & {}", "^aws_ami"),
        ("a: $random.#Ephemeral.‸", "random_password -random_pet"),
        ("a: $random.#Action.‸", "^shake"),
        (
            "a: $random.#Function.pick & {‸}",
            "^seed -result -$depends_on",
        ),
        ("a: ($random.#Function.pick & {seed: \"\"}).‸", "result"),
        ("let T = $random.#Resource\na: T.‸", "random_pet"),
        (
            "p: aws.#Provider & {‸}",
            "region assume_role $version $allow -#Resource",
        ),
        ("$aws: assume_role: ‸", "role_arn"),
        ("$aws: assume_role: [{‸}]", "role_arn"),
        ("$aws: $allow: net: [{‸}]", "^host private"),
    ]);
    let all = complete(
        "package demo\nimport \"pravo.dev/providers/a/huge\"\n$h: huge.#Provider\na: \
         $h.#Resource.‸",
    );
    assert_eq!((all.len(), all[0].detail.as_str()), (1526, "resource"));
}

#[test]
fn bodies_offer_what_can_still_be_set() {
    check(&[
        (
            "a: $aws.#Resource.aws_lb_listener & {‸}",
            "^default_action load_balancer_arn port $lifecycle -arn -$object -pet",
        ),
        (
            "a: $aws.#Resource.aws_lb_listener & {default_action: [{‸}]}",
            "^type redirect -$from",
        ),
        (
            "a: $aws.#Resource.aws_lb_listener & {default_action: [for x in [1] {redirect: {‸}}]}",
            "^status_code",
        ),
        (
            "a: $aws.#Resource.aws_security_group & {ingress: [{‸}]}",
            "from_port",
        ),
        (
            "a: $aws.#Resource.aws_instance\na: root_block_device: ‸",
            "volume_size -volume_id",
        ),
        (
            "a: $aws.#Resource.aws_instance\na: root_block_device: vol‸: 1",
            "volume_size",
        ),
        ("pet: {‸}", "prefix -length -id"),
        ("pet: {‸ prefix: \"a\"}", "separator -prefix"),
        ("pet: {if true {pre‸}}", "prefix"),
        ("pet: $lifecycle: {‸}", "prevent_destroy after_create"),
        (
            "a: $aws.#Data.aws_ami & {$lifecycle: {‸}}",
            "refresh -prevent_destroy",
        ),
        (
            "#Pet: $random.#Resource.random_pet & {length: 1}\na: #Pet & {‸}",
            "prefix",
        ),
        (
            "pets: [N=string]: $random.#Resource.random_pet\npets: rex: {‸}",
            "prefix",
        ),
        (
            "x: [=~\"^p\"]: $random.#Resource.random_pet\nx: rex: {‸}",
            "-prefix",
        ),
        ("l: [...$random.#Resource.random_pet]\nl: [{‸}]", "prefix"),
        ("a: {$random.#Resource.random_pet, ‸}", "prefix"),
        ("a: (*$random.#Resource.random_pet | null) & {‸}", "prefix"),
        ("web: {server: $random.#Resource.random_pet, ‸}", "$from"),
        ("‸", "$settings $publish -$from"),
        ("$settings: {‸}", "parallelism state"),
        ("$settings: state: s3: {‸}", "^bucket"),
        ("s: parts.#Site & {‸}", "^name size x-y -_internal"),
        ("net: vpc.#Module & {‸}", "$inputs $version -vpc_id"),
        ("net: vpc.#Module & {$inputs: {‸}}", "^cidr azs"),
    ]);
}

#[test]
fn kubernetes_objects_and_bundles_are_known() {
    let head =
        "package demo\nimport \"pravo.dev/providers/pravo/kubernetes\"\n$k: kubernetes.#Provider\n";
    check(&[
        (
            &format!("{head}a: $k.#Resource.kubernetes_object & {{manifest: {{‸}}}}"),
            "^apiVersion kind metadata",
        ),
        (
            &format!(
                "{head}#D: spec?: replicas?: int\na: $k.#Resource.kubernetes_object & {{manifest: \
                 #D & {{spec: {{‸}}}}}}"
            ),
            "^replicas",
        ),
        (
            &format!("{head}a: $k.#Bundle\nb: a.resources.Service.web.‸"),
            "manifest",
        ),
    ]);
}

#[test]
fn references_follow_scopes_and_unification() {
    check(&[
        (
            "a: {b: 1, \"c\": 2, d: ‸}",
            "b a pet $aws strings string -c -d -R -random",
        ),
        ("a: [for k, v in pet let w = v {x: ‸}]", "k v w"),
        ("a: [for k in ‸ {}]", "pet -k"),
        ("a: [N=string]: {x: ‸}", "N"),
        ("a: pet.‸", "id length $object -$lifecycle"),
        ("a: pet.$object.‸", "id"),
        ("a: \"x \\(pet.‸)\"", "id"),
        ("a: \"\"\"\n\t\\(pet.‸)\n\t\"\"\"", "id"),
        (
            "g: \"a-b\": $random.#Resource.random_pet\na: g[\"a-b\"].‸",
            "id",
        ),
        (
            "g: {for n in [\"a\"] {(n): $random.#Resource.random_pet}}\na: g.a.‸",
            "id",
        ),
        (
            "g: x: $random.#Resource.random_pet\na: [for p in g {p.‸}]",
            "id",
        ),
        (
            "g: [for n in [1] {$random.#Resource.random_pet}]\na: g[0].‸",
            "id",
        ),
        ("s: parts.#Site & {input: pet}\na: s.output.‸", "id"),
        ("#Base\n#Base: x: y: 1\na: #Base.x.‸", "y"),
        ("net: vpc.#Module\na: net.‸", "^vpc_id -$inputs"),
        ("loaded: _\na: loaded.‸", "made-up"),
        ("a: strings.‸", "ToUpper"),
        ("package demo\nimport \"time\"\na: time.‸", "RFC3339 Parse"),
        ("a: b\nb: a & {x: a}\nc: a.x.x.‸", "x"),
    ]);
}

#[test]
fn values_and_strings() {
    check(&[
        ("s: parts.#Site & {size: ‸}", "^\"small\" \"large\""),
        ("s: parts.#Site & {size: \"l‸\"}", "small large"),
        ("pet: $lifecycle: prevent_destroy: ‸", "^true false"),
        (
            "a: $random.#Resource.random_string & {override_special: ‸}",
            "^\"-_\" \"!?\"",
        ),
        ("a: $aws.#Resource.aws_instance & {monitoring: t‸}", "^true"),
        ("pet: $lifecycle: ignore_changes: [\"‸\"]", "length -id"),
        ("a: pet[\"‸\"]", "id"),
        (
            "package demo\nimport \"‸\"",
            "^pravo.dev/providers/hashicorp/aws encoding/json pravo.dev/cidr",
        ),
        ("package demo\nimport (\n\tx \"enc‸\n)", "encoding/json"),
        ("key: *\"secret\" | string @sensitive()\nkey: \"‸\"", ""),
        ("a: 1 // pet.‸", ""),
        ("a: \"pet.‸\"", ""),
        ("a: \"pet.‸ \\(1)\"", ""),
        ("a: \"\\(1) pet.‸\"", ""),
        ("a: \"\"\"\n\tpet.‸\n\t\"\"\"", ""),
        ("a: 1 @tag(‸)", ""),
    ]);
}

#[test]
fn files_with_syntax_errors_are_completed() {
    let errors = "x = 1\ny: : 2\n".repeat(20);
    check(&[
        ("a: pet.‸\nb: 1", "id"),
        ("a: pet.\nb: $random.#Resource.random_pet\nc: b.‸", "id"),
        ("a:\nb: $random.#Resource.random_pet\nc: b.\nd: b.‸", "id"),
        (
            "a: T.random_pet & {\n\t‸\nlet T = $random.#Resource\n",
            "prefix",
        ),
        (
            "a: T.random_pet & {\r\n‸\r\nlet T = $random.#Resource\r\n",
            "prefix",
        ),
        (
            "a: {\n\tb: [1,\nc: $random.#Resource.random_pet\nd: c.‸",
            "id",
        ),
        ("a: \"\\(b.‸\"\nb: pet", "id"),
        ("a: \"\\(b.‸\nb: pet", "id"),
        ("a: strings.ToUpper(b.‸\nb: pet", "id"),
        (
            "g: {\nr: $random.#Resource\n}\na: g.r.random_pet & {\n\t‸",
            "prefix",
        ),
        ("for x in b.‸\nb: pet", "id"),
        (&format!("{errors}a: pet.‸"), "id"),
        (&format!("g: {{\n{errors}a: b.‸\n{errors}b: pet\n}}"), "id"),
    ]);
}

#[test]
fn items_have_text_type_and_documentation() {
    let find = |source, label| {
        complete(source)
            .into_iter()
            .find(|item| item.label == label)
            .unwrap()
    };
    assert_eq!(find("s: parts.#Site & {‸}", "x-y").text, "\"x-y\": ");
    assert_eq!(find("s: parts.#Site & {x‸: true}", "x-y").text, "\"x-y\"");
    assert_eq!(
        find("s: parts.#Site & {‸}", "name").documentation,
        "The host name."
    );
    assert_eq!(
        find("s: parts.#Site & {‸}", "size").detail,
        "*\"small\" | \"large\""
    );
    assert_eq!(find("a: ‸", "pet").detail, "random_pet (resource)");
    assert_eq!(
        find("a: $random.#Resource.random_id & {‸}", "byte_length").detail,
        "number (required)"
    );
    assert!(find("a: $aws.#Resource.aws_instance & {‸}", "cpu_core_count").is_deprecated);
    assert_eq!(
        ask("package p\na: p‸et.x", Snapshot::completions).range,
        13..16
    );
}

/// `meta.cue` and `shape` must agree with the package that pravo generates.
#[test]
fn the_fields_are_those_of_the_generated_package() {
    let generated = provider_package(
        "pravo.dev/providers/hashicorp/random",
        &schemas::schema("random").unwrap(),
        &Selection::All,
    );
    let generated = format!("{generated}\nlet P = #Provider");
    for place in [
        "P & {‸}",
        "P & {$allow: {‸}}",
        "P & {$allow: net: [{‸}]}",
        "P.#Resource.random_pet & {‸}",
        "P.#Resource.random_pet & {$lifecycle: {‸}}",
        "P.#Action.shake & {‸}",
    ] {
        let labels = |head: &str| {
            let items = complete(&format!("{head}\nx: {}", place.replace('‸', "a‸: 1")));
            let mut labels: Vec<String> = items
                .into_iter()
                .map(|item| item.label)
                .filter(|label| label != "id" && label != "$object")
                .collect();
            labels.sort();
            labels
        };
        let expected = labels(&generated[generated.find("package random\n").unwrap()..]);
        assert!(!expected.is_empty(), "{place}");
        assert_eq!(labels("let P = $random"), expected, "{place}");
    }
}
