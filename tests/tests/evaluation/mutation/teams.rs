//! Generates projects in the style of real teams, in which settings decide which resources exist.
//!
//! A project has the [`COMMON`] file and two of the [`PARTS`]. In each, a line `-- NAME` starts a
//! file, and `<<a;b>>` stands for either `a` or `b`.

use std::collections::BTreeMap;

use fastrand::Rng;

const COMMON: &str = r#"-- main.cue
import "pravo.dev/providers/hashicorp/local"

$local: local.#Provider
#File: $local.#Resource.local_file & {content: *"managed" | string}

stage: *"prod" | "dev" @tag(stage)
_stages: {
	dev: {replicas: 1, monitored: false, zones: ["west"]}
	prod: {
		replicas:  <<2;3>>
		monitored: true
		zones: ["east", "west"]
	}
}
_stage: _stages[stage]
"#;

const PARTS: [&str; 12] = [
    // A module that takes its inputs in a definition.
    r#"-- store.cue
#StoreConfig: {
	name!:   string
	backups: *false | bool
	archive?: days: int & <=365
	<<copies: *0 | int;copies: int | *1>>
}
#Store: {
	#config: #StoreConfig
	data: #File & {filename: "out/\(#config.name)"}
	if #config.backups {
		backup: #File & {filename: "out/\(#config.name)-backup"}
	}
	if #config.archive != _|_ {
		archive: #File & {filename: "out/\(#config.name)-archive"}
	}
	if #config.copies > 1 && <<#config.backups;stage == "prod">> {
		mirror: #File & {filename: "out/\(#config.name)-mirror"}
	}
}
-- stores.cue
shop: #Store & {
	#config: {
		name:    "shop"
		backups: <<true;_stage.monitored;stage != "dev">>
		copies:  <<2;_stage.replicas>>
		archive: days: 30
	}
}
blog: #Store
blog: #config: name: "blog"
<<blog: #config: backups: true;if stage == "prod" {blog: #config: backups: true}>>
"#,
    // A table with defaults, and loops over it.
    r#"-- services.cue
_services: [Name=string]: {
	name:    Name
	enabled: *true | bool
	public:  *false | bool
	queues: *[] | [...string]
}
_services: {
	orders: {
		public: true
		queues: ["mail", "billing"]
	}
	search: {}
	legacy: enabled: false
}
_services: payments: public: <<true;_stage.monitored>>
-- deploy.cue
for name, service in _services if service.enabled {
	units: (name): #File & {filename: "out/unit-\(name)"}
	if service.public {
		routes: (<<name;service.name>>): #File & {filename: "out/route-\(name)"}
	}
	for queue in service.queues {
		queues: "\(name)-\(queue)": #File & {filename: "out/queue-\(name)-\(queue)"}
	}
}
"#,
    // Variants that a field selects.
    r#"-- database.cue
#Own: {
	kind:  "own"
	name!: string
	size:  *"small" | "large"
	_disks: {small: 10, large: 100}
	server: #File & {filename: "out/db-\(name)", content: "\(_disks[size])"}
	if size == "large" {
		standby: #File & {filename: "out/db-\(name)-standby"}
	}
}
#Shared: {
	kind:  "shared"
	name!: string
	<<size?: string;...>>
}
#Database: <<*#Own | #Shared;#Own | *#Shared>>
-- databases.cue
databases: [Name=string]: #Database & {name: Name}
databases: {
	users: {
		kind: "own"
		size: "large"
	}
	reports: kind: "shared"
	events: <<size: "large";kind: "own">>
}
"#,
    // A list of rows in an embedded file.
    r#"-- teams.cue
@extern(embed)

_teams: <<_;[...{name!: string, bucket: *false | bool, ...}]>> @embed(file=teams.yaml)

for team in _teams {
	teams: (team.name): {
		group: #File & {filename: "out/group-\(team.name)"}
		if team.bucket {
			bucket: #File & {filename: "out/bucket-\(team.name)"}
		}
		if team.members != _|_ for member in team.members {
			users: (member): #File & {filename: "out/user-\(member)"}
		}
	}
}
-- teams.yaml
- name: platform
  bucket: true
  members:
    - alice
    - bruno
- name: design
  bucket: <<true;false>>
"#,
    // One embedded file for each tenant.
    r#"-- tenants.cue
@extern(embed)

_files: _ @embed(glob=tenants/*.json)

#Tenant: {
	name!: string
	plan:  *"free" | string
	domains: [...string]
	...
}
for file in _files {
	let tenant = #Tenant & file
	if tenant.plan <<== "paid";!= "free">> {
		schemas: (tenant.name): #File & {filename: "out/schema-\(tenant.name)"}
	}
	for domain in tenant.domains {
		certificates: (domain): #File & {filename: "out/certificate-\(domain)"}
	}
}
-- tenants/acme.json
{
  "plan": "paid",
  "domains": ["acme", "anvils"],
  "name": "acme"
}
-- tenants/globex.json
{
  "domains": ["globex"],
  "name": "globex"
}
"#,
    // Templates in a table, which are used if they exist.
    r#"-- kinds.cue
#Kinds: {
	website: {
		name: string
		page: #File & {filename: "out/page-\(name)"}
	}
	worker: {
		name: string
		job: #File & {filename: "out/job-\(name)"}
	}
}
-- apps.cue
_apps: {
	landing: kind: "website"
	mailer: kind:  "worker"
	manual: kind:  "external"
}
for key, app in _apps if #Kinds[app.kind] != _|_ {
	apps: (key): #Kinds[app.kind] & {name: key}
}
"#,
    // Defaults that follow other settings.
    r#"-- cluster.cue
import "list"

#Cluster: {
	replicas: *1 | int & <=9
	minimum:  *replicas | int
	spread:   <<minimum >= 2;minimum > 1 || replicas > 4>>
	for index in list.Range(0, minimum, 1) {
		nodes: "node\(index)": #File & {filename: "out/node-\(index)"}
	}
	if spread {
		balancer: #File & {filename: "out/balancer"}
	}
}
-- clusters.cue
cluster: #Cluster & {
	replicas: <<3;_stage.replicas;_stage.replicas + 1>>
}
"#,
    // Lists that are filtered and joined.
    r#"-- network.cue
import "list"

_extra: *[] | [...string]
if _stage.replicas > 1 {
	_extra: ["north"]
}
_retired: ["south"]
_zones: list.Concat([_stage.zones, _extra])
_active: [for zone in _zones if !list.Contains(_retired, zone) {zone}]

for zone in _active {
	subnets: (zone): #File & {filename: "out/subnet-\(zone)"}
}
if len(_active) <<> 2;>= 3>> {
	peering: #File & {filename: "out/peering"}
}
"#,
    // Feature flags in layers.
    r#"-- features.cue
_defaults: {
	alerts:  *false | bool
	tracing: *false | bool
	paused:  *false | bool
}
_overrides: {
	dev: {}
	prod: {
		alerts:  true
		tracing: <<true;_stage.monitored>>
	}
}
_features: _defaults & _overrides[stage]
-- monitoring.cue
monitoring: {
	if _features.alerts && !_features.paused {
		pager: #File & {filename: "out/pager"}
	}
	if _features.tracing || stage == "dev" {
		collector: #File & {filename: "out/collector"}
	}
}
if monitoring.pager != _|_ {
	rota: #File & {filename: "out/rota"}
}
"#,
    // Mixins, and resources that follow from other resources.
    r#"-- mixins.cue
#Logged: {
	name: string
	log: #File & {filename: "out/log-\(name)"}
}
#Cached: {
	name: string
	cache?: megabytes: int
	if cache != _|_ {
		redis: #File & {filename: "out/redis-\(name)"}
	}
}
-- sites.cue
sites: {
	portal: {
		#Logged
		#Cached
		name: "portal"
		cache: megabytes: 64
	}
	status: #Logged & {
		name: "status"
	}
}
for key, site in sites if site.log != _|_ {
	shippers: (key): #File & {filename: "out/shipper-\(key)"}
}
"#,
    // Rows in a list, which become a table.
    r#"-- buckets.cue
_rows: [
	{name: "assets", tier: "hot", versions: 3},
	{
		name:     "invoices"
		tier:     "cold"
		versions: <<1;10>>
	},
	{name: "scratch", tier: "hot", versions: 0},
]
_byName: {for row in _rows {(row.name): row}}

buckets: {
	for name, row in _byName {
		(name): store: #File & {filename: "out/store-\(name)"}
		if row.versions > 0 {
			(name): history: #File & {filename: "out/history-\(name)"}
		}
		if row.tier <<== "cold";=~ "^cold">> {
			(name): vault: #File & {filename: "out/vault-\(name)"}
		}
	}
}
"#,
    // A part that can be switched off, and a value that is chosen by conditions.
    r#"-- gateway.cue
#Gateway: {
	port: int & >0
	tls:  *null | {issuer: string}
	listener: #File & {filename: "out/listener", content: "\(port)"}
	if tls != null {
		secret: #File & {filename: "out/secret", content: tls.issuer}
	}
}
_exposure: [
	if stage == "prod" {"public"},
	"private",
][0]

gateway: <<*#Gateway | {disabled: true, ...};#Gateway>>
gateway: {
	port: 443
	if _exposure == "public" {
		tls: issuer: "acme"
	}
}
"#,
];

/// The text of each file, by its path.
pub fn generate(seed: u64) -> BTreeMap<String, String> {
    let mut rng = Rng::with_seed(seed);
    let parts = rng.choose_multiple(PARTS, 2);
    let whole = choose_alternatives(&format!("\n{COMMON}{}", parts.concat()), &mut rng);

    let mut files = BTreeMap::new();
    for section in whole.split("\n-- ").skip(1) {
        let (name, body) = section.split_once('\n').unwrap();
        let body = body.trim_end();
        let text = match body.strip_prefix("@extern(embed)\n") {
            Some(rest) => format!("@extern(embed)\n\npackage team\n{rest}\n"),
            None if name.ends_with(".cue") => format!("package team\n\n{body}\n"),
            None => format!("{body}\n"),
        };
        files.insert(name.to_owned(), text);
    }
    files
}

fn choose_alternatives(template: &str, rng: &mut Rng) -> String {
    let mut text = String::new();
    let mut rest = template;
    while let Some((before, after)) = rest.split_once("<<") {
        let (alternatives, after) = after.split_once(">>").unwrap();
        let alternatives: Vec<&str> = alternatives.split(';').collect();
        text.push_str(before);
        text.push_str(rng.choice(alternatives).unwrap());
        rest = after;
    }
    text + rest
}
