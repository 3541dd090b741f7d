//! After any rearrangement of tenants, pravo plans what Terraform plans once the same moves have
//! been made with `state mv`.

use serde_json::{Value, json};

use super::team::{STATE, Team};
use crate::terraform_mode::IS_CURRENT;

/// The copy of the state in which Terraform makes the moves.
const ORACLE: &str = "oracle.tfstate";
const TYPES: [&str; 2] = ["random_password", "local_sensitive_file"];

#[derive(Clone, Copy, Debug)]
enum Layout {
    Count,
    ForEach,
    Modules,
}

/// One version of a project in which each tenant has a password, and a file that holds it.
#[derive(Clone, Debug)]
struct Version {
    layout: Layout,
    /// The name of the blocks, or of the module call.
    label: &'static str,
    tenants: Vec<&'static str>,
}

fn blocks(label: &str, repetition: &str, key: &str, name: &str) -> String {
    format!(
        r#"
resource "random_password" "{label}" {{
  {repetition}
  length = 16
}}
resource "local_sensitive_file" "{label}" {{
  {repetition}
  filename = "out/${{{name}}}"
  content  = jsonencode([random_password.{label}{key}.result])
}}
"#
    )
}

impl Version {
    fn code(&self) -> String {
        let label = self.label;
        let count = "count = length(local.tenants)";
        let name = "local.tenants[count.index]";
        let for_each = "for_each = toset(local.tenants)";
        let resources = match self.layout {
            Layout::Count => blocks(label, count, "[count.index]", name),
            Layout::ForEach => blocks(label, for_each, "[each.key]", "each.key"),
            Layout::Modules => {
                format!("module \"{label}\" {{\nsource = \"./m\"\n{count}\nname = {name}\n}}\n")
            }
        };
        format!("locals {{ tenants = {:?} }}\n{resources}", self.tenants)
    }

    fn address(&self, type_name: &str, tenant: &str) -> Option<String> {
        let label = self.label;
        let index = self.tenants.iter().position(|one| *one == tenant)?;
        Some(match self.layout {
            Layout::Count => format!("{type_name}.{label}[{index}]"),
            Layout::ForEach => format!("{type_name}.{label}[\"{tenant}\"]"),
            Layout::Modules => format!("module.{label}[{index}].{type_name}.this"),
        })
    }

    /// A random successor. One tenant always stays, because all tenants may also just be renamed.
    fn next(&self, random: &mut fastrand::Rng) -> Self {
        let mut next = self.clone();
        next.tenants = vec!["a", "b", "c"];
        next.tenants.retain(|_| random.u8(..3) > 0);
        next.tenants.push("stays");
        random.shuffle(&mut next.tenants);
        if random.bool() {
            next.layout = [Layout::Count, Layout::ForEach, Layout::Modules][random.usize(..3)];
            next.label = ["one", "two"][random.usize(..2)];
        }
        next
    }
}

/// Has Terraform move each record to its tenant's new address, in a copy of the state. All records
/// first go to an address that no block has, where those of the removed tenants stay.
fn move_by_hand(team: &Team, old: &Version, new: &Version) {
    team.write(ORACLE, &team.read(STATE));
    let mut leaving = Vec::new();
    let mut arriving = Vec::new();
    for type_name in TYPES {
        for tenant in &old.tenants {
            let aside = format!("{type_name}.aside_{tenant}");
            arriving.extend(new.address(type_name, tenant).map(|to| (aside.clone(), to)));
            leaving.push((old.address(type_name, tenant).unwrap(), aside));
        }
    }
    for (from, to) in leaving.into_iter().chain(arriving) {
        team.colleague(&format!("state mv -state={ORACLE} '{from}' '{to}'"))
            .exits(0);
    }
}

/// What a plan does to which object, with the address unless the object is deleted.
fn changes(json: &str) -> Vec<String> {
    let plan: Value = json.parse().unwrap();
    let line = |resource: &Value| {
        let change = &resource["change"];
        let is_deleted = change["actions"] == json!(["delete"]);
        let address = (!is_deleted).then_some(&resource["address"]);
        let before = &change["before"];
        json!([
            address,
            change["actions"],
            before["result"],
            before["content"]
        ])
        .to_string()
    };
    let resources = plan["resource_changes"].as_array().unwrap();
    let mut lines: Vec<String> = resources.iter().map(line).collect();
    lines.sort();
    lines
}

#[test]
fn a_plan_is_that_of_terraform_after_state_mv() {
    let mut old = Version {
        layout: Layout::Count,
        label: "one",
        tenants: vec!["a", "stays", "b"],
    };
    let Some(team) = Team::with(&old.code()) else {
        return;
    };
    let module = blocks("this", "", "", "var.name");
    team.write("m/main.tf", &format!("variable \"name\" {{}}\n{module}"));
    team.join();

    let mut random = fastrand::Rng::with_seed(1);
    let mut new = old.clone();
    new.tenants.remove(0);
    for _ in 0..8 {
        team.write("main.tf", &new.code());
        team.colleague("init").exits(0);
        move_by_hand(&team, &old, &new);
        team.colleague(&format!("plan -state={ORACLE} -out=theirs"))
            .exits(0);
        let expected = team.colleague("show -json theirs").exits(0).stdout;

        team.ours("init").exits(0);
        team.ours("plan -out=ours").exits(0);
        let found = team.ours("show -json ours").exits(0).stdout;
        assert_eq!(changes(&found), changes(&expected), "{old:?} to {new:?}");

        team.ours("apply ours").exits(0);
        team.colleague(IS_CURRENT).exits(0);
        old = new;
        new = old.next(&mut random);
    }
}
