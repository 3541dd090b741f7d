//! Which structs are resources, aliases, copies, groups or provider instances.

use super::*;

#[test]
fn a_resource_is_told_after_its_instance() {
    let told = tell(
        "pet: $random.#Resource.random_pet & {length: 2, $lifecycle: create_before_destroy: true}",
        &no_answer,
    );
    assert_eq!(told.order.last().unwrap(), "pet");
    let body = told.body("pet");
    assert_eq!(
        (&*body.type_name, &body.config),
        (
            "random_pet",
            &Value::object([("length", Value::integer(2))])
        )
    );
    assert!(body.meta.create_before_destroy);
    let instance = &told.instances["$random"];
    assert_eq!(
        (instance.binding.package.as_str(), instance.id),
        ("pravo.dev/providers/hashicorp/random", body.instance)
    );
}

const SITES: &str = r#"
#Site: {
	name:   string
	$here: loc.#Provider
	page: $here.#Resource.local_file & {
		filename: "site/\(name).html"
		content:  "<h1>\(name)</h1>"
	}
}

sites: [Name=_]: #Site & {name: Name}
sites: {
	blue: _
	green: _
}
owner: $random.#Resource.random_pet & {
	length: 1
	_salt: $random.#Resource.random_id & {byte_length: 4}
	prefix: _salt.hex
}
first: sites.blue.page
pages: [for s in sites {s.page}]
files: [for p in pages {p.filename}]
"#;

#[test]
fn aliases_are_no_resources_and_nested_ones_are() {
    let told = tell(SITES, &unknown);
    assert_eq!(
        told.addresses(),
        [
            "owner",
            "owner._salt",
            "sites.blue.page",
            "sites.green.page"
        ]
    );
    assert_eq!(told.edges("owner"), "owner._salt | ");
    assert_eq!(
        told.body("sites.blue.page").config.attribute("content"),
        &"<h1>blue</h1>".into()
    );
    assert_eq!(told.instances.len(), 5);
    let files = output(SITES, Some("files"), &unknown).unwrap().value;
    assert_eq!(
        files,
        Value::List(vec!["site/blue.html".into(), "site/green.html".into()])
    );
}

#[test]
fn an_alias_is_another_name_of_its_original() {
    let text = "pet: $random.#Resource.random_pet & {length: 1}\nweb: server: \
                $random.#Resource.random_pet & {length: 1}\nalias: pet\nagain: alias\nprod: \
                web\nlist: [{pet}, web]\nmixed: {it: pet, own: $random.#Resource.random_pet & \
                {length: 1}}";
    let mut specification = open(text).unwrap();
    drive(&mut *specification, &no_answer).unwrap_or_else(|error| panic!("{error}"));
    let originals = |text: &str| {
        specification
            .locator()
            .originals(&text.parse().unwrap())
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(" ")
    };
    let names = [
        "alias",
        "again",
        "prod",
        "prod.server",
        "list[0]",
        "list",
        "pet",
        "web",
        "web.server",
        "mixed",
        "none",
    ];
    assert_eq!(
        names.map(originals),
        [
            "pet",
            "pet",
            "web",
            "web.server",
            "pet",
            "pet web.server",
            "",
            "",
            "",
            "",
            ""
        ]
    );
}

#[test]
fn an_instance_may_be_reached_by_other_names() {
    let text = "r: $random\nby: [$random]\na: r.#Resource.random_pet & {length: 1}\nfor i in by \
                {b: i.#Resource.random_pet & {prefix: a.id}}";
    let told = tell(text, &|_| known("x"));
    assert_eq!(told.addresses(), ["a", "b"]);
    assert_eq!(
        (told.edges("b"), told.asked),
        ("a | ".to_owned(), vec!["a.id".to_owned()])
    );
}

#[test]
fn nested_resources_may_read_each_other() {
    let text = "n: $random.#Resource.random_pet & {\n\t_s: $random.#Resource.random_id & {_u: \
                $random.#Resource.random_id & {byte_length: 1}, byte_length: 2, prefix: _t.id + \
                _u.hex + _name}\n\t_t: $random.#Resource.random_pet & {length: 1}\n\t_name: \
                other.id\n\tprefix: _s.hex\n}\nother: $random.#Resource.random_pet & {length: \
                1}\nlast: $random.#Resource.random_pet & {prefix: n._t.id}";
    let told = tell(text, &|_| known("x"));
    assert_eq!(told.edges("n._s"), "n._s._u n._t other | ");
    assert_eq!(
        (told.edges("n._t"), told.edges("last")),
        (" | ".to_owned(), "n n._t | ".to_owned())
    );
    assert_eq!(told.edges("n"), "n._s n._t other | ");
}

#[test]
fn copies_are_refused() {
    check_refused(
        &format!("{SITES}twin: owner & {{length: 1}}"),
        &unknown,
        &["copies owner; make it a definition", "main.cue:"],
    );
    let web = "web: {server: $random.#Resource.random_pet & {length: 1}}\n";
    let error = refused(
        &format!("{web}web: other: $random.#Resource.random_pet\nprod: web & {{x: 1}}"),
        &unknown,
    );
    assert_eq!(error.matches("Error: ").count(), 1, "{error}");
    assert!(
        error.contains("prod copies web; make it a definition"),
        "{error}"
    );
    let told = tell(
        "base: {n: 3}\nweb: base & {server: $random.#Resource.random_pet & {length: n}, n: int}",
        &unknown,
    );
    assert_eq!(told.addresses(), ["web.server"]);
}

#[test]
fn resources_come_from_comprehensions_lists_and_hidden_fields() {
    let text = "for n in [\"a\", \"b-c\"] {(n): $random.#Resource.random_pet & {length: \
                1}}\nservers: [for i in [1, 2] {$random.#Resource.random_pet & {length: \
                i}}]\n_hidden: x: $random.#Resource.random_pet & {length: 1}\n#Not: \
                $random.#Resource.random_pet & {length: 1}\nlet not = \
                $random.#Resource.random_pet & {length: 1}\nn: not.length\nother?: \
                $random.#Resource.random_pet & {length: 1}";
    let told = tell(text, &no_answer);
    assert_eq!(
        told.addresses(),
        ["\"b-c\"", "_hidden.x", "a", "servers[0]", "servers[1]"]
    );
}

#[test]
fn what_is_selected_from_an_expression_is_made_where_it_is_referred_to() {
    let pets = "{a: $random.#Resource.random_pet & {length: 1}, b: $random.#Resource.random_pet & \
                {length: 2}}";
    for (text, expected) in [
        (format!("x: {pets}[\"b\"]"), vec!["x"]),
        (format!("x: [if true {{{pets}.a}}, {pets}.b][0]"), vec!["x"]),
        (format!("x: *{pets} | null"), vec!["x.a", "x.b"]),
        (format!("x: null | *{pets}.a"), vec!["x"]),
        (
            format!("x: {{for name, pet in {pets} {{(name): pet}}}}"),
            vec!["x.a", "x.b"],
        ),
        (
            format!("x: {{for name, pet in {pets} {{(name): pet & {{separator: \".\"}}}}}}"),
            vec!["x.a", "x.b"],
        ),
        (
            "#F: {in: int, out: $random.#Resource.random_pet & {length: in}}\nx: (#F & {in: \
             3}).out"
                .to_owned(),
            vec!["x"],
        ),
    ] {
        assert_eq!(
            tell(&text, &no_answer).bodies.keys().collect::<Vec<_>>(),
            expected,
            "{text}"
        );
    }
    let told = tell(
        &format!("x: {pets}[\"b\"]\ny: $random.#Resource.random_pet & {{prefix: x.id, length: 1}}"),
        &unknown,
    );
    assert_eq!(
        told.body("y")
            .references
            .iter()
            .map(|address| address.to_string())
            .collect::<Vec<_>>(),
        ["x"]
    );
    let web = "web: {a: $random.#Resource.random_pet & {length: 1}, n: 1}\n";
    assert_eq!(
        tell(
            &format!("{web}x: {{y: web}}.y.a\nz: (web & {{m: 1}}).n"),
            &no_answer
        )
        .bodies
        .keys()
        .collect::<Vec<_>>(),
        ["web.a"]
    );
    check_refused(
        &format!("{web}x: (web & {{m: 1}}).a"),
        &unknown,
        &["x copies web.a; make it a definition"],
    );
    for text in [
        "x: ($random.#Resource.random_pet & {length: 1}).id",
        "let pet = $random.#Resource.random_pet & {length: 1}\nx: pet.id",
    ] {
        check_refused(
            text,
            &unknown,
            &[
                "cannot read id: the resource is not assigned to a field",
                "main.cue:",
            ],
        );
    }
}

#[test]
fn templates_have_no_attributes_to_read() {
    let text = "#Pet: $random.#Resource.random_pet & {length: 1}\nname: #Pet.id\n";
    check_refused(
        text,
        &unknown,
        &["cannot read #Pet.id: #Pet is a template", "main.cue:14:7"],
    );
    let text = "#Web: {srv: $random.#Resource.random_pet & {length: 1}, name: srv.id}\nweb: #Web";
    assert_eq!(tell(text, &unknown).asked, ["web.srv.id"]);
}

#[test]
fn instances_have_configuration_and_dependencies() {
    let text = "tok: $cloud.#Ephemeral.cloud_token & {name: \"t\"}\npet: \
                $random.#Resource.random_pet & {length: 1}\n$other: cld.#Provider & {region: \
                pet.id, token: tok.value, $allow: net: [\"x\"]}\ns: $other.#Resource.cloud_server \
                & {name: \"s\", secret: tok.value}";
    let answers = |question: &str| match question {
        "tok.value" => Answer::Unknown {
            sensitive: false,
            ephemeral: true,
        },
        _ => unknown(question),
    };
    let told = tell(text, &answers);
    let instance = &told.instances["$other"];
    assert_eq!(instance.binding.allow, r#"{"net":["x"]}"#);
    assert_eq!(
        instance.config,
        Value::object([("region", Value::Unknown), ("token", Value::Unknown)])
    );
    let texts: Vec<String> = instance
        .dependencies
        .iter()
        .map(ToString::to_string)
        .collect();
    assert_eq!(texts, ["pet", "tok"]);
    assert_eq!(instance.ephemeral[0].to_string(), "token");
    assert_eq!(told.body("s").ephemeral[0].to_string(), "secret");
    check_refused(
        &text
            .replace("secret: tok", "name: tok")
            .replace("name: \"s\", ", ""),
        &answers,
        &[
            "s.name: an ephemeral value would be stored here",
            "main.cue:16:",
        ],
    );
}

#[test]
fn plain_fields_that_refer_to_resources_stand_for_them() {
    let text = "pet: $random.#Resource.random_pet & {length: 1}\nal: pet\nb: pet.id\nls: [pet, \
                {pet}]\nc: z: pet\n";
    for element in [
        "b",
        "al",
        "ls",
        "ls[1]",
        "c",
        "for x in ls {x}",
        "if true {pet}",
    ] {
        let told = tell(
            &format!("{text}w: $random.#Resource.random_pet & {{$depends_on: [{element}]}}"),
            &unknown,
        );
        assert_eq!(told.edges("w"), " | pet", "{element}");
    }
    check_refused(
        &format!("{text}n: 1\nw: $random.#Resource.random_pet & {{$depends_on: [n]}}"),
        &unknown,
        &["does not refer to a resource"],
    );
}

#[test]
fn a_let_is_a_template_or_another_name() {
    let text = "let T = $random.#Resource.random_pet & {length: 2}\nlet G = {a: T, _n: 1}\nlet S \
                = $random\nlet P = pet\npet: S.#Resource.random_pet & {length: 1}\nb: T\nc: T & \
                {prefix: b.id}\ng: G\ny: P\nyy: y\nz: $random.#Resource.random_pet & {prefix: \
                P.id, $depends_on: [yy, g]}";
    let told = tell(text, &unknown);
    assert_eq!(told.addresses(), ["b", "c", "g.a", "pet", "z"]);
    assert_eq!(
        (told.edges("c"), told.edges("z")),
        ("b | ".to_owned(), "pet | g.a pet".to_owned())
    );
    assert_eq!(told.instances.len(), 3);
    check_refused(
        &format!("{text}\ny2: P & {{length: 1}}"),
        &unknown,
        &["y2 copies pet"],
    );
}
