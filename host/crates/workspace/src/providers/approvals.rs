//! Chooses the approval in the lock file that a provider instance runs with.

use pravo_model::Address;
use pravo_model::capability::{Allow, Capability, Grants, Host, Needs};
use pravo_net::egress::Proxies;
use pravo_registry::binary::beyond;
use pravo_registry::lock::{ApprovalStage, InstanceApproval, InstanceApprovals};
use pravo_specification::Root;

use crate::Loader;
use crate::base::permissions::has_command_of_code;
use crate::parameters::workspaces;

/// The programs that log in to a cluster, and that a provider without the gateway could run too.
const CLUSTER_LOGIN_PROGRAMS: [&str; 3] = [
    "aws-iam-authenticator",
    "gke-gcloud-auth-plugin",
    "kubelogin",
];

impl Loader {
    /// The stage whose approvals hold for a root. A pull request can edit the list of stages and
    /// the default stage, so its stage is the one that the same command has on the target branch.
    pub(crate) fn approval_stage(&self, root: &Root) -> ApprovalStage {
        let target = self
            .guard()
            .and_then(|guard| guard.root_with_stages(self.with_stage_file().parameters()));
        let root = target.as_ref().unwrap_or(root);
        let is_listed = root.stages().is_some();
        let name = self
            .stage_of(root)
            .filter(|name| is_listed || *name != workspaces::DEFAULT);
        ApprovalStage {
            name: name.map(str::to_owned),
            is_unlisted: !is_listed && name.is_some(),
        }
    }
}

/// The approval of the instances at `addresses`, which have the same settings.
///
/// If there is a choice, because they are several or have no approval of their own, the result is
/// one that `is_enough`. A test has a state of its own, and so may use the approval of any stage.
pub(super) fn choose(
    loader: &Loader,
    approvals: &InstanceApprovals,
    stage: &ApprovalStage,
    addresses: &[Address],
    is_enough: impl Fn(&InstanceApproval) -> bool,
) -> Option<InstanceApproval> {
    let own: Vec<_> = addresses
        .iter()
        .filter_map(|address| approvals.of_instance(stage, address.as_str()))
        .collect();

    let mut candidates = own.clone();
    if loader.purpose.is_test() && loader.is_reviewed() {
        candidates.extend(approvals.iter().map(|(_, approval)| approval));
    } else if own.is_empty() {
        candidates.extend(approvals.in_stage(stage).map(|(_, approval)| approval));
    } else if let [only] = own[..] {
        return Some(only.clone());
    }
    let enough = candidates.into_iter().find(|approval| is_enough(approval));
    enough.or(own.first().copied()).cloned()
}

/// The proxies that requests to these hosts and to their token endpoints would go through. The
/// tunnels of a Terraform provider count too, but the TCP connections of a component use no proxy.
pub(crate) fn proxies_for<'h>(
    hosts: impl Iterator<Item = &'h Host>,
    configured: &Proxies,
) -> Grants {
    let named = hosts.filter(|host| !host.is_template() && !host.is_metadata_service());
    let with_token_servers =
        named.flat_map(|host| host.token_server().into_iter().chain([host.clone()]));
    with_token_servers
        .flat_map(|host| configured.before(&host))
        .map(Capability::Proxy)
        .collect()
}

/// What an instance that is not confined needs of what its `$allow` has `asked` for. Only the gateway
/// sends the credentials of hosts, so they have to be approved once the instance is confined.
pub(crate) fn without_credentials(asked: Needs) -> Needs {
    let net = asked.net.iter().map(|host| {
        let mut terms = host.terms().clone();
        terms.credential = None;
        terms.plain_http = false;
        host.with_terms(terms)
    });
    Needs {
        net: net.collect(),
        ..asked
    }
}

/// The part of an instance's `needs` that is narrower than running without the gateway, as an
/// earlier release has approved it.
///
/// Such a provider saw its login, and could send anything to the ports that its settings name.
/// `approved` is what its `$allow` could ask for, and `command` is what pravo would run to log in.
pub(crate) fn narrower_than_unconfined(
    approved: &Grants,
    allow: &Allow,
    needs: &Needs,
    command: Option<&[String]>,
) -> Needs {
    let unapproved = beyond(&allow.asked(), approved);
    let is_narrower = |need: &Capability| match need {
        Capability::Net(host) => {
            was_reachable(approved, allow, host) && !runs_new_command(host, command)
        }
        Capability::Read(_) | Capability::Proxy(_) => true,
        other => !unapproved.covers(other),
    };
    needs.iter().filter(is_narrower).collect()
}

/// Whether a provider without the gateway could reach a host. If `$allow` listed any hosts, only
/// their ports were open, and their credentials were ignored.
fn was_reachable(approved: &Grants, allow: &Allow, host: &Host) -> bool {
    let Some(listed) = &allow.net else {
        return true;
    };
    let was_approved = |one: &Host| !one.terms().has_credential() && approved.names(one);
    let opens_port = |one: &Host| one.port().is_none() || one.port() == host.port();
    listed.iter().all(was_approved) && listed.iter().any(opens_port)
}

/// Whether the login for a host has a command that the code has chosen. It used to run within the
/// provider's confinement, whereas pravo runs it outside.
fn runs_new_command(host: &Host, command: Option<&[String]>) -> bool {
    has_command_of_code(host) && !command.is_some_and(is_usual_cluster_login)
}

/// Whether these variables and words only ask a cloud for the token of a cluster.
fn is_usual_cluster_login(command: &[String]) -> bool {
    let selects_account =
        |word: &&String| word.starts_with("AWS_PROFILE=") || word.starts_with("AWS_REGION=");
    let words: Vec<&str> = command
        .iter()
        .skip_while(selects_account)
        .map(String::as_str)
        .collect();
    match words.as_slice() {
        ["aws", "eks", "get-token", ..]
        | ["aws", "--region" | "--profile", _, "eks", "get-token", ..] => true,
        [program, ..] => CLUSTER_LOGIN_PROGRAMS.contains(program),
        [] => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn narrower(approved: &str, allow: &str, needs: &str, command: &str) -> String {
        let command: Vec<String> = command.split_whitespace().map(str::to_owned).collect();
        narrower_than_unconfined(
            &serde_json::from_str(approved).unwrap(),
            &Allow::parse(allow).unwrap(),
            &serde_json::from_str(needs).unwrap(),
            Some(&command),
        )
        .to_string()
    }

    #[test]
    fn what_allow_asks_for_had_to_be_approved() {
        let both = r#"{"net": ["a.example:8200"], "env": ["TOKEN"]}"#;
        assert_eq!(narrower("{}", both, both, ""), "nothing");
        assert_eq!(
            narrower(both, both, both, ""),
            "net a.example:8200, env TOKEN"
        );
        assert_eq!(
            narrower("{}", "", r#"{"net": ["b.example"]}"#, ""),
            "net b.example"
        );
    }

    #[test]
    fn only_the_usual_logins_to_a_cluster_leave_the_confinement() {
        let login = r#"{"service": "kubernetes", "settings": {"exec": "x"}}"#;
        let needs =
            format!(r#"{{"net": [{{"host": "c", "credential": {{"provider": {login}}}}}]}}"#);
        for (command, is_narrower) in [
            ("aws eks get-token --cluster-name c", true),
            ("AWS_PROFILE=prod aws --region r eks get-token", true),
            ("kubelogin get-token", true),
            ("aws s3 cp a b", false),
            ("LD_PRELOAD=./x.so aws eks get-token", false),
            ("./login.sh", false),
        ] {
            let covered = narrower("{}", "", &needs, command);
            assert_eq!(covered != "nothing", is_narrower, "{command}");
        }
    }
}
