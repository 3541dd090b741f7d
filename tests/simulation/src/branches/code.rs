//! A project that branches edit, and how it is written in each language.

use std::collections::BTreeMap;

use fastrand::Rng;
use pravo_model::front_end::Language;

const TEAMS: u8 = 3;
const SERVERS: u8 = 3;

/// Something that one line of the code decides. Edits of different lines merge without a conflict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Line {
    /// A local that all teams share.
    Right,
    /// An entry of a loop, with the team's own note. Each team has a policy and a key file.
    Team(u8),
    /// A change replaces the team's key file.
    Key(u8),
    /// The database that an application uses. A database exists while any application does.
    Application(u8),
    /// A single resource, with its note.
    Server(u8),
    /// A change replaces the server.
    Size(u8),
    Protection(u8),
    /// Copies the note of a server through a data source.
    Copy(u8),
    /// Copies it only when it is created, and has `replace_triggered_by`.
    Follower(u8),
    /// Sets an attribute of the server that the server's own code leaves open.
    Binding(u8),
}

/// The new value of a line, or `None` if it is removed.
pub type Edit = (Line, Option<u8>);

impl Line {
    fn all() -> Vec<Self> {
        let mut lines = vec![Self::Right];
        for team in 0..TEAMS {
            lines.extend([Self::Team, Self::Key, Self::Application].map(|line| line(team)));
        }
        for server in 0..SERVERS {
            let kinds = [
                Self::Server,
                Self::Size,
                Self::Protection,
                Self::Copy,
                Self::Follower,
                Self::Binding,
            ];
            lines.extend(kinds.map(|line| line(server)));
        }
        lines
    }

    /// The line without which this one has no effect, or else itself.
    pub fn owner(self) -> Self {
        match self {
            Self::Key(team) => Self::Team(team),
            Self::Size(server)
            | Self::Protection(server)
            | Self::Copy(server)
            | Self::Follower(server)
            | Self::Binding(server) => Self::Server(server),
            _ => self,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Code(BTreeMap<Line, u8>);

impl Code {
    pub fn random(random: &mut Rng) -> Self {
        let mut code = Self::default();
        for line in Line::all() {
            let percent = if line.owner() == line { 55 } else { 15 };
            if random.u8(0..100) < percent {
                code.0.insert(line, random.u8(0..2));
            }
        }
        code
    }

    pub fn random_edit(&self, random: &mut Rng) -> Edit {
        let mut lines = Line::all();
        lines.retain(|line| self.0.contains_key(&line.owner()) && line.owner() != *line);
        for _ in 0..2 {
            lines.extend(Line::all().into_iter().filter(|line| line.owner() == *line));
        }
        let line = lines[random.usize(..lines.len())];
        let is_removed = self.0.contains_key(&line) && random.u8(0..3) == 0;
        (line, (!is_removed).then(|| random.u8(2..100)))
    }

    pub fn with(&self, edits: impl IntoIterator<Item = Edit>) -> Self {
        let mut code = self.clone();
        for (line, value) in edits {
            match value {
                Some(value) => code.0.insert(line, value),
                None => code.0.remove(&line),
            };
        }
        code
    }

    pub fn without_protection(&self) -> Self {
        self.with((0..SERVERS).map(|server| (Line::Protection(server), None)))
    }

    fn value(&self, line: Line) -> u8 {
        self.0.get(&line).copied().unwrap_or_default()
    }

    /// The name of its file, and the text.
    pub fn file(&self, language: Language) -> (&'static str, String) {
        let spelling = if language == Language::Cue {
            &CUE
        } else {
            &TERRAFORM
        };
        let (mut teams, mut applications, mut blocks) = (Vec::new(), Vec::new(), String::new());
        for (line, value) in self
            .0
            .iter()
            .filter(|(line, _)| self.0.contains_key(&line.owner()))
        {
            let (template, server) = match *line {
                Line::Team(team) => {
                    let key = self.value(Line::Key(team));
                    teams.push(format!(
                        r#"t{team}: {{text: "team{team}-{value}", version: {key}}}"#
                    ));
                    continue;
                }
                Line::Application(number) => {
                    applications.push(format!(r#"a{number}: "db{}""#, value % 2));
                    continue;
                }
                Line::Right | Line::Key(_) | Line::Size(_) | Line::Protection(_) => continue,
                Line::Server(server) => (spelling.server, server),
                Line::Copy(server) => (spelling.copy, server),
                Line::Follower(server) => (spelling.follower, server),
                Line::Binding(server) => (spelling.binding, server),
            };
            blocks += &template
                .replace("NUMBER", &server.to_string())
                .replace("VALUE", &value.to_string())
                .replace("SIZE", &self.value(Line::Size(server)).to_string())
                .replace(
                    "PROTECTED",
                    &self.0.contains_key(&Line::Protection(server)).to_string(),
                );
        }
        let loops = spelling
            .loops
            .replace("RIGHT", &self.value(Line::Right).to_string())
            .replace("TEAMS", &teams.join(", "))
            .replace("APPLICATIONS", &applications.join(", "));
        (spelling.file, loops + &blocks)
    }
}

struct Spelling {
    file: &'static str,
    loops: &'static str,
    server: &'static str,
    copy: &'static str,
    follower: &'static str,
    binding: &'static str,
}

const TERRAFORM: Spelling = Spelling {
    file: "main.tf",
    loops: r#"
locals {
  right        = "right-RIGHT"
  teams        = {TEAMS}
  applications = {APPLICATIONS}
}
resource "cloud_file" "key" {
  for_each = local.teams
  name     = "key-${each.key}"
  size     = each.value.version
}
resource "cloud_object" "policy" {
  for_each = local.teams
  name     = "policy-${each.key}"
  note     = each.value.text
  right    = local.right
  link     = cloud_file.key[each.key].id
}
resource "cloud_object" "database" {
  for_each = toset(values(local.applications))
  name     = each.key
}
resource "cloud_object" "application" {
  for_each = local.applications
  name     = each.key
}"#,
    server: r#"
resource "cloud_object" "serverNUMBER" {
  name = "serverNUMBER"
  note = "serverNUMBER-VALUE"
  size = SIZE
  lifecycle { prevent_destroy = PROTECTED }
}"#,
    copy: r#"
data "cloud_object" "seenNUMBER" { name = cloud_object.serverNUMBER.name }
resource "cloud_object" "copyNUMBER" {
  name = "copyNUMBER"
  note = data.cloud_object.seenNUMBER.note
}"#,
    follower: r#"
resource "cloud_object" "followerNUMBER" {
  name = "followerNUMBER"
  note = cloud_object.serverNUMBER.note
  lifecycle {
    ignore_changes       = [note]
    replace_triggered_by = [cloud_object.serverNUMBER]
  }
}"#,
    binding: r#"
resource "cloud_binding" "bindingNUMBER" {
  name = "bindingNUMBER"
  note = "flowNUMBER-VALUE"
  link = cloud_object.serverNUMBER.id
}"#,
};

const CUE: Spelling = Spelling {
    file: "main.cue",
    loops: r#"package project
import "pravo.dev/providers/test/cloud"
$cloud: cloud.#Provider
_right: "right-RIGHT"
_teams: {TEAMS}
_applications: {APPLICATIONS}
for label, given in _teams {
	team: (label): {
		key: $cloud.#Resource.cloud_file & {name: "key-\(label)", size: given.version}
		policy: $cloud.#Resource.cloud_object & {name: "policy-\(label)", note: given.text, right: _right, link: key.id}
	}
}
for label, used in _applications {
	database: (used): $cloud.#Resource.cloud_object & {name: used}
	application: "\(label)": $cloud.#Resource.cloud_object & {name: label}
}"#,
    server: r#"
serverNUMBER: $cloud.#Resource.cloud_object & {
	name: "serverNUMBER"
	note: "serverNUMBER-VALUE"
	size: SIZE
	$lifecycle: prevent_destroy: PROTECTED
}"#,
    copy: r#"
seenNUMBER: $cloud.#Data.cloud_object & {name: serverNUMBER.name}
copyNUMBER: $cloud.#Resource.cloud_object & {name: "copyNUMBER", note: seenNUMBER.note}"#,
    follower: r#"
followerNUMBER: $cloud.#Resource.cloud_object & {
	name: "followerNUMBER"
	note: serverNUMBER.note
	$lifecycle: {ignore_changes: ["note"], replace_triggered_by: [serverNUMBER]}
}"#,
    binding: r#"
bindingNUMBER: $cloud.#Resource.cloud_binding & {name: "bindingNUMBER", note: "flowNUMBER-VALUE", link: serverNUMBER.id}"#,
};
