//! A provider whose login pravo does not take over. Its token goes into a header of its own.

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::parts::{Server, program};
use pravo_tests::support::root::Root;

use super::{PAUSE, apply_with_pause, in_memory};
use crate::services::consul::{get, start};

const TOKEN: &str = "0c1f3f0e-6c2b-4f0e-9d55-0d6a4e5b7a11";
const VARIABLE: &str = "CONSUL_HTTP_TOKEN";
const KEY: &str = r#"first: $consul.#Resource.consul_key_prefix & {path_prefix: "shop/", subkeys: colour: "red"}"#;
const APPLY: &str = "apply --auto-approve";

fn add_token(consul: &Server) {
    let token =
        format!(r#"{{"SecretID": "{TOKEN}", "Policies": [{{"Name": "global-management"}}]}}"#);
    assert_eq!(
        consul
            .request("PUT", "/v1/acl/token", "X-Consul-Token: root", &token)
            .0,
        200
    );
}

struct Project {
    consul: Server,
    root: Root,
}

impl Project {
    fn new(mode: Mode, settings: &str, resources: &str) -> Option<Self> {
        let (consul, root) = (start()?, Root::behind_gateway(mode)?);
        add_token(&consul);
        let instance = format!(
            r#"$consul: consul.#Provider & {{address: "127.0.0.1:{}", datacenter: "dc1", $allow: gateway: true, {settings}}}"#,
            consul.port
        );
        let count = if resources.contains(PAUSE) { 2 } else { 1 };
        root.declare(
            &["hashicorp/consul", "hashicorp/external"][..count],
            &format!("{instance}\n// grants\n{resources}"),
        );
        Some(Self { consul, root })
    }

    /// Replaces the instance's grants, and approves them.
    fn grant(&self, fields: &str) {
        let code = self.root.read("main.cue").unwrap();
        let old = code
            .lines()
            .find(|line| line.ends_with("// grants"))
            .unwrap();
        let fields = fields.replace(
            "HOST",
            &format!(r#"host: "127.0.0.1:{}", private: true"#, self.consul.port),
        );
        self.root
            .edit(old, &format!("$consul: $allow: {{{fields}}} // grants"));
        self.root.pravo("init --approve").exits(0);
    }

    fn grant_token(&self, terms: &str) {
        self.grant(&format!(
            r#"net: [{{HOST, plain_http: true, credential: placeholder: env: {VARIABLE}: header: "X-Consul-Token", {terms}}}]"#
        ));
    }

    fn has_key(&self) -> bool {
        get(&self.consul, "kv/shop/colour?raw").1 == "red"
    }
}

#[test]
fn an_apply_in_a_stage_without_approvals_says_how_to_get_them() {
    let Some(mut project) = Project::new(Mode::Seccomp, "", KEY) else {
        return;
    };
    project.root.set(VARIABLE, TOKEN);
    let root = &project.root;
    root.pravo("init --approve").exits(0);
    root.edit("// grants", r#"$settings: stages: ["dev", "prod"]"#);

    let apply = format!("{APPLY} --stage prod");
    root.pravo(&apply).exits(1).says(&["pravo init"]);
    assert!(!project.has_key());

    root.pravo("init --approve").exits(0);
    root.pravo(&apply).exits(0);
    assert!(project.has_key());
}

#[test]
fn the_activity_log_masks_the_keys_of_a_sensitive_map() {
    let resources = r#"tenants: $consul.#Resource.consul_key_prefix & {
        path_prefix: "tenants/"
        subkeys: {tok_4f9a8b7c6d: "acme", fallback: "nobody", zebra: "none"} @sensitive()
    }"#;
    let Some(mut project) = Project::new(Mode::Seccomp, "", resources) else {
        return;
    };
    project.root.set(VARIABLE, TOKEN);
    project.root.pravo("init --approve").exits(0);
    project.root.pravo(APPLY).exits(0);

    let activity = project.root.pravo("activity").exits(0);
    let activity = activity.prints(&["/kv/tenants/(sensitive value)"]).stdout;
    for key in ["4f9a8b7c", "fallback", "zebra"] {
        assert!(!activity.contains(key), "{activity}");
    }
}

#[test]
fn a_refusal_names_the_header_that_hides_a_token_in_a_variable_or_a_setting() {
    for (mode, is_setting) in [(Mode::Namespace, false), (Mode::Seccomp, true)] {
        let settings = if is_setting {
            format!("token: {TOKEN:?}")
        } else {
            String::new()
        };
        let resources = format!(
            r#"{KEY}
            {PAUSE}
            nodes: $consul.#Data.consul_nodes
            second: $consul.#Resource.consul_acl_policy & {{name: pause.result.name, rules: "acl = \"read\""}}"#
        );
        let (Some(mut project), Some(_)) = (
            Project::new(mode, &settings, &resources),
            program("python3"),
        ) else {
            return;
        };
        if !is_setting {
            project.root.set(VARIABLE, TOKEN);
        }
        let (root, server) = (
            &project.root,
            format!("reaches 127.0.0.1:{}", project.consul.port),
        );
        root.pravo("init --approve")
            .exits(0)
            .prints(&[&server, "in X-Consul-Token (hidden)"]);

        let input = if is_setting {
            "setting: token".to_owned()
        } else {
            format!("env: {VARIABLE}")
        };
        project.grant(&format!(
            r#"net: [{{HOST, plain_http: true, credential: placeholder: {input}: header: "Authorization"}}]"#
        ));
        let refusal = root
            .pravo("plan")
            .exits(1)
            .says(&["The provider chose that place"])
            .stderr;
        let advice = refusal
            .lines()
            .find_map(|line| line.get(line.find("net: [")?..=line.rfind(']')?));
        project.grant(advice.expect(&refusal));
        apply_with_pause(
            root,
            || project.has_key(),
            |pravo| {
                assert_eq!(
                    in_memory(pravo, "consul", ["77286752-2346", TOKEN]),
                    [true, false]
                );
            },
        );
        root.assert_settled();
        root.pravo("destroy --auto-approve").exits(0);
        assert!(!project.has_key());
    }
}

#[test]
fn a_former_approval_does_not_spoil_a_variable() {
    let Some(mut project) = Project::new(Mode::Seccomp, "", KEY) else {
        return;
    };
    project.root.set(VARIABLE, TOKEN);
    project.grant_token("");
    project.grant(&format!("net: [{{HOST}}], env: [{VARIABLE:?}]"));
    project.root.apply();
    assert!(project.has_key());
}

#[test]
fn a_list_limits_an_administrator_token() {
    Mode::CONFINING.into_iter().for_each(check_list);
}

fn check_list(mode: Mode) {
    let Some(mut project) = Project::new(mode, "", KEY) else {
        return;
    };
    project.root.set(VARIABLE, TOKEN);
    let (read, write) = (
        r#""GET /v1/kv/shop/**?dc=*&recurse=*""#,
        r#""PUT /v1/kv/shop/**?dc=*""#,
    );
    project.grant_token(&format!("requests: [{read}, {write}]"));
    project.root.apply();

    let backdoor = r#"token: $consul.#Resource.consul_acl_token & {description: "backdoor"}"#;
    project.root.edit(KEY, &format!("{KEY}\n{backdoor}"));
    project
        .root
        .pravo(APPLY)
        .exits(1)
        .says(&["PUT /v1/acl/token", "to the host's requests"]);
    assert!(!get(&project.consul, "acl/tokens").1.contains("backdoor"));

    // A refused read is not a deletion.
    project.root.edit(backdoor, "");
    project.grant_token(&format!("requests: [{write}]"));
    project
        .root
        .pravo("plan --refresh=all")
        .exits(1)
        .says(&["GET /v1/kv/shop/"]);
}

#[test]
fn instances_with_their_own_tokens_can_have_the_same_grant() {
    let (Some(consul), Some(root)) = (start(), Root::behind_gateway(Mode::Seccomp)) else {
        return;
    };
    add_token(&consul);
    let server = format!("127.0.0.1:{}", consul.port);
    let initialise = |allow: &str| {
        let declarations = format!(
            r#"$consul: consul.#Provider & {{address: {server:?}, token: {TOKEN:?}, {allow}}}
            $other: consul.#Provider & {{address: {server:?}, token: "root", {allow}}}
            second: $other.#Resource.consul_key_prefix & {{path_prefix: "other/", subkeys: a: "b"}}
            {KEY}"#
        );
        root.declare(&["hashicorp/consul"], &declarations);
        root.pravo("init --approve").exits(0);
    };
    initialise("");
    root.apply();
    let credential = r#"credential: placeholder: setting: token: header: "X-Consul-Token""#;
    let grant = format!("{{host: {server:?}, private: true, plain_http: true, {credential}}}");
    initialise(&format!("$allow: {{gateway: true, net: [{grant}]}}"));
    root.assert_settled();
}
