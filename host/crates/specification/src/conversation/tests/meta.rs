//! Meta fields, moves and settings.

use super::*;

#[test]
fn groups_move_what_lies_below() {
    let told = tell(
        "new: {\n\t$from: \"old\"\n\ta: $local.#Resource.local_file & {filename: \"a.txt\"}\n\tb: \
         $local.#Resource.local_file & {filename: \"b.txt\", $from: \"other\"}\n}",
        &no_answer,
    );
    assert_eq!(told.groups, ["new from old"]);
    let from = |address: &str| {
        told.body(address)
            .meta
            .from
            .clone()
            .map(|moved| (moved.from.to_string(), moved.group))
    };
    assert_eq!(from("new.a"), Some(("old.a".into(), true)));
    assert_eq!(from("new.b"), Some(("other".into(), false)));
}

#[test]
fn nested_resources_move_with_the_outer_one() {
    let told = tell(
        "new: $random.#Resource.random_pet & {\n\t$from: \"old\"\n\tlength: 1\n\t_a: \
         $random.#Resource.random_pet & {length: 2}\n\t_b: $random.#Resource.random_pet & \
         {length: 2, $from: \"other\"}\n}",
        &no_answer,
    );
    assert!(told.groups.is_empty());
    let from = |address: &str| {
        told.body(address)
            .meta
            .from
            .clone()
            .map(|moved| moved.from.to_string())
    };
    assert_eq!(
        [from("new"), from("new._a"), from("new._b")],
        [
            Some("old".into()),
            Some("old._a".into()),
            Some("other".into())
        ]
    );
}

#[test]
fn a_closed_group_may_embed_the_meta_package() {
    let text = "import \"pravo.dev/meta\"\n";
    let with = |group: &str| {
        format!(
            "#Web: {{{group}name: string, a: $local.#Resource.local_file & {{filename: \
             name}}}}\nweb: #Web & {{$from: \"old\", name: \"x\"}}"
        )
    };
    check_refused(&with("").replace("$from", "$form"), &unknown, &["$form"]);
    let directory = tempfile::tempdir().unwrap();
    let body = format!(
        "{}{}",
        HEAD.replace("import (", &format!("{text}import (")),
        with("meta.#Group, ")
    );
    std::fs::write(directory.path().join("main.cue"), body).unwrap();
    let root = Root::load(directory.path(), &Options::default()).unwrap();
    let mut specification = root.converse(&schemas, &Purpose::default(), None).unwrap();
    let told = drive(&mut *specification, &unknown).unwrap();
    assert_eq!(told.groups, ["web from old"]);
}

#[test]
fn meta_fields_are_checked_where_they_stand() {
    let file = |meta: &str| {
        format!(
            "pet: $random.#Resource.random_pet & {{length: 1}}\nnote: $local.#Resource.local_file \
             & {{filename: \"n\", {meta}}}"
        )
    };
    check_refused(
        &file("$lifecycle: refresh: \"soon\""),
        &unknown,
        &[
            "note: $lifecycle.refresh: \"soon\" is not a refresh age",
            "main.cue:14:74",
        ],
    );
    check_refused(
        &file("$lifecycle: ignore_changes: [\"contents\"]"),
        &unknown,
        &[
            "there is no attribute \"contents\"",
            "did you mean \"content\"?",
            "main.cue:14:",
        ],
    );
    check_refused(
        &file("$lifecycle: ignore_changes: [\"*\", \"content\"]"),
        &unknown,
        &["must be the only element"],
    );
    check_refused(
        &file("$lifecycle: prevent_destroys: true"),
        &unknown,
        &["prevent_destroys", "main.cue:14:"],
    );
    check_refused(
        &file("$import: pet.id"),
        &unknown,
        &[
            "note: $import must be known when planning, but it depends on pet.id",
            "main.cue:14:",
        ],
    );
    let told = tell(&file("$import: pet.id"), &|_| known("abc"));
    assert_eq!(told.body("note").meta.import.as_deref(), Some("abc"));
}

#[test]
fn what_a_list_of_dependencies_names_must_be_known() {
    let text = "a: $random.#Resource.random_pet & {length: 1}\nb: $random.#Resource.random_pet & \
                {$depends_on: [if a.id != \"x\" {a}]}";
    check_refused(
        text,
        &unknown,
        &[
            "b: $depends_on must be known when planning, but it depends on a.id, which is known \
             only after the apply",
            "main.cue:14:",
        ],
    );
    assert_eq!(tell(text, &|_| known("y")).edges("b"), " | a");
}

#[test]
fn a_group_takes_no_meta_field_of_a_resource() {
    let pet = "pet: $random.#Resource.random_pet & {length: 1}";
    let help = "set $lifecycle on each resource; a group supports only $from and $depends_on";
    check_refused(
        &format!("web: {{$lifecycle: prevent_destroy: true, {pet}}}"),
        &unknown,
        &[
            "web.$lifecycle is only valid on a resource, but this is a group of resources",
            "main.cue:13:7",
            help,
        ],
    );
    check_refused(
        &format!("$import: \"x\"\n{pet}"),
        &unknown,
        &["$import is only valid on a resource"],
    );
    let shared = "_kept: $lifecycle: prevent_destroy: true\npet: $random.#Resource.random_pet & \
                  {length: 1, _kept}";
    assert!(
        tell(shared, &unknown).body("pet").meta.prevent_destroy,
        "what no resource stands beside is for others to take"
    );
}

#[test]
fn a_provider_instance_in_a_group_moves_along() {
    let text = "new: {$from: \"old\", $own: rnd.#Provider, a: $own.#Resource.random_pet & \
                {length: 1}, b: $random.#Resource.random_pet & {length: 1}}";
    let told = tell(text, &unknown);
    let instance = |address: &str| {
        told.body(address)
            .meta
            .from
            .clone()
            .unwrap()
            .instance
            .map(|instance| instance.to_string())
    };
    assert_eq!(
        [instance("new.a"), instance("new.b")],
        [Some("old.$own".into()), None]
    );
}

#[test]
fn settings_are_evaluated_before_anything_else() {
    let root = load(
        "$settings: {refresh: \"15m\", parallelism: 2 + 2, state: redb: path: \
         \"\\(name).state\"}\nname: \"x\"",
    )
    .unwrap();
    let settings = root
        .converse(&schemas, &Purpose::default(), None)
        .unwrap()
        .settings();
    assert_eq!(
        (settings.refresh.to_string().as_str(), settings.parallelism),
        ("15m", 4)
    );
    assert_eq!(
        root.root_settings(&schemas).unwrap().state.location,
        pravo_model::settings::Location::File("x.state".to_owned())
    );
    check_refused(
        "$settings: refrehs: \"15m\"",
        &unknown,
        &[
            "$settings has no field \"refrehs\"",
            "did you mean \"refresh\"?",
            "main.cue:13:",
        ],
    );
    check_refused(
        "$settings: refresh: \"soon\"",
        &unknown,
        &["is not a refresh age", "main.cue:13:21"],
    );
    check_refused(
        "$settings: refresh: \"1h\"\n$settings: refresh: \"2h\"",
        &unknown,
        &["$settings.refresh: conflicting values"],
    );
    check_refused(
        "$settings: parallelism: pet.length\npet: $random.#Resource.random_pet & {prefix: \"x\"}",
        &unknown,
        &["$settings.parallelism", "main.cue:13:"],
    );
}

#[test]
fn versions_that_come_from_elsewhere_are_refused() {
    check_refused(
        "_base: $version: \">=1\"\n$more: rnd.#Provider & _base\npet: $more.#Resource.random_pet \
         & {length: 1}",
        &unknown,
        &["$more.$version is set indirectly"],
    );
    assert_eq!(
        tell(
            "$more: rnd.#Provider & {$version: \">=1\"}\npet: $more.#Resource.random_pet & \
             {length: 1}",
            &unknown
        )
        .addresses(),
        ["pet"]
    );
}
