//! What a deletion takes with it, for all providers and across them.
//!
//! | Certainty | Evidence |
//! |---|---|
//! | Certain | The deleted object declares its contents |
//! | Likely | The other object's path or ID is below the deleted one, it has that as its parent or server, both have the same type, name and ID, or both link the same things |
//! | Possible | The other object mentions the deleted one, or depends on it |

mod namesakes;

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};

use pravo_model::dependencies::Parts;
use pravo_model::provider::Storage;
use pravo_model::specification::Kind;
use pravo_model::{Address, Dependencies, Name};

use self::namesakes::Namesakes;
use super::link::Link;
use super::mentions::{mentioned, normalized, strings};
use super::{Certainty, KubernetesObject, Place, names, place};
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;
use crate::records::{Object, Record};

/// An object in a service, reduced to what may connect it with others.
pub(crate) struct Member {
    pub(crate) address: Address,
    type_name: String,
    instance: Address,
    place: Place,
    dependencies: Dependencies,
    /// What its body reads, if that is known.
    references: Dependencies,
    strings: Vec<(Cow<'static, str>, String)>,
    /// See [`names::coordinates`].
    coordinates: Vec<(Name, String)>,
    /// Whether those are a [`names::signature`].
    has_signature: bool,
    /// See [`names::paths`].
    paths: Vec<String>,
    /// See [`KubernetesObject::groups`].
    groups: Vec<String>,
    /// See [`KubernetesObject::contents`].
    contents: Option<String>,
    link: Option<Link>,
    /// The attributes without which it cannot exist.
    required: Vec<Name>,
    /// Set if its type declares what is inside what, so that no guess is needed among its kind.
    declared: Option<Declared>,
}

struct Declared {
    identity: String,
    contents: Option<String>,
}

/// Why an object may not survive.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Loss {
    /// The address whose object is deleted.
    pub(crate) cause: Address,
    pub(crate) certainty: Certainty,
    pub(crate) evidence: Evidence,
}

/// What connects an object with a deleted one, the weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Evidence {
    /// One of its values matches, but stands for another object of the same name.
    Namesake,
    /// One of its values matches the deleted object, or something inside that.
    Value,
    /// It depends on the deleted object.
    Dependency,
}

impl Member {
    /// `None` if the object can neither contain another nor be inside one.
    pub(crate) fn new(pool: &Pool, record: &Record, object: &Object) -> Option<Self> {
        let subject = Subject::of_record(pool, record).ok().filter(|subject| {
            subject.kind == Kind::Resource && subject.storage() == Storage::Service
        })?;
        let (shape, value) = (subject.shape(), subject.restore(object));
        let text = |name: &str| value.attribute(name).as_str().map(str::to_owned);
        let schema = subject.schema();
        let kubernetes = KubernetesObject::of(&record.type_name, &value);
        let namespace = kubernetes
            .as_ref()
            .and_then(|object| Some(("namespace".into(), object.namespace()?.to_owned())));
        let declared = schema.contains.as_ref().and_then(|contents| {
            Some(Declared {
                identity: text(schema.identity.first()?)?,
                contents: text(contents),
            })
        });
        Some(Self {
            address: record.address.clone(),
            type_name: record.type_name.clone(),
            instance: record.instance.clone(),
            place: Place::new(&record.binding.package, &object.handle),
            dependencies: record.head.dependencies.clone(),
            references: Dependencies::default(),
            strings: strings(object).into_iter().chain(namespace).collect(),
            coordinates: names::coordinates(shape, &value),
            paths: names::paths(&record.type_name, &value),
            groups: kubernetes
                .iter()
                .flat_map(KubernetesObject::groups)
                .collect(),
            contents: kubernetes.and_then(|object| object.contents()),
            link: Link::of(shape, &value),
            has_signature: names::signature(shape, &value).is_some(),
            required: shape
                .attributes()
                .filter(|(_, attribute)| attribute.required)
                .map(|(name, _)| name.clone())
                .collect(),
            declared,
        })
    }

    pub(crate) fn with_references(self, references: Dependencies) -> Self {
        Self { references, ..self }
    }

    fn get(&self, attribute: &str) -> Option<&str> {
        let (_, text) = self.strings.iter().find(|(name, _)| name == attribute)?;
        Some(normalized(text)).filter(|text| !text.is_empty())
    }

    /// What others may call it.
    fn names(&self) -> impl Iterator<Item = &str> {
        let is_name = |attribute: &str| {
            names::referable().any(|word| word == attribute)
                || names::is_in_metadata(attribute, "name")
        };
        self.strings
            .iter()
            .filter(move |(attribute, _)| is_name(attribute))
            .map(|(_, text)| normalized(text))
    }

    /// Whether an attribute of another object is named after this one's type, as `database` is
    /// after `postgresql_database`.
    fn is_named_by(&self, attribute: &str) -> bool {
        let kind = self
            .declared
            .as_ref()
            .and_then(|declared| declared.identity.split('/').next())
            .unwrap_or(&self.type_name);
        names::referred_noun(attribute)
            .is_some_and(|word| names::noun(kind).eq_ignore_ascii_case(word))
    }

    fn has_in_id(&self, name: &str) -> bool {
        let id = self.get("id").unwrap_or_default();
        id.split(['/', '.', ':']).any(|part| part == name)
    }

    fn declares(&self, other: &Self) -> bool {
        let Some((own, inner)) = self.declared.as_ref().zip(other.declared.as_ref()) else {
            return false;
        };
        own.contents
            .as_ref()
            .is_some_and(|pattern| names::matches(pattern, &inner.identity))
            && self.type_name == other.type_name
            && self.place.may_be(&other.place)
    }

    /// Whether deleting this link removes a connection that the other one stands for.
    fn unlinks(&self, other: &Self) -> bool {
        match (&self.link, &other.link) {
            (Some(own), Some(theirs)) if self.type_name == other.type_name => own.overlaps(theirs),
            (Some(own), Some(theirs)) => other.get("name").is_none() && own.includes(theirs),
            _ => false,
        }
    }

    fn may_guess_about(&self, other: &Self) -> bool {
        self.address != other.address && (self.declared.is_none() || other.declared.is_none())
    }

    /// Two instances with one address may still log in to different accounts.
    pub(crate) fn is_surely_same_as(&self, other: &Self) -> bool {
        self.is_same_as(other)
            && (self.instance == other.instance || self.place.has_same_account(&other.place))
    }

    fn is_same_as(&self, other: &Self) -> bool {
        let has_same_signature = self.has_signature
            && self.type_name == other.type_name
            && self.coordinates == other.coordinates;
        (has_same_signature || self.paths.iter().any(|path| other.paths.contains(path)))
            && self.place.may_be(&other.place)
    }

    /// Whether both have an attribute such as `namespace` or `backend`, with different values.
    fn is_elsewhere(&self, other: &Self) -> bool {
        ["namespace", "backend"].into_iter().any(|scope| {
            self.get(scope)
                .zip(other.get(scope))
                .is_some_and(|(own, other)| own != other)
        })
    }

    /// What it means that the `text` in another object's `attribute` mentions this one's `name`.
    fn weigh(&self, name: &str, other: &Self, attribute: &str, text: &str) -> Option<Certainty> {
        if !self.may_guess_about(other) || !self.place.may_be(&other.place) {
            return None;
        }
        let text = normalized(text);
        if self.is_same_as(other) || text == name && matches!(attribute, "parent" | "parent_id") {
            return Some(Certainty::Likely);
        }
        // A secret does not contain the secrets below its path, and `role_name` is a role's own
        // name.
        if names::noun(&self.type_name) == names::noun(&other.type_name) || self.is_elsewhere(other)
        {
            return None;
        }
        let is_inside = if text != name {
            let is_below = text
                .strip_prefix(name)
                .is_some_and(|rest| rest.starts_with('/'));
            if !is_below
                || self.get("id") != Some(name)
                || !(attribute == "id" || attribute.ends_with("path"))
            {
                return None;
            }
            self.get("path").or(self.get("path_prefix")) == Some(name)
        } else if self.is_named_by(attribute) {
            // What only uses a key or a role has it neither in its ID nor as a required name.
            other.has_in_id(name)
                || attribute.ends_with("namespace")
                || names::is_word(name)
                    && other.required.iter().any(|required| required == attribute)
        } else if other.names().any(|own| own == name) {
            // Unrelated objects often share a name.
            return None;
        } else {
            false
        };
        Some(if is_inside {
            Certainty::Likely
        } else {
            Certainty::Possible
        })
    }
}

/// The objects that are meant to stay, but will or may go with the deleted ones.
pub(crate) fn losses(deleted: &[Member], staying: &[Member]) -> BTreeMap<Address, Loss> {
    let mut mentions = HashMap::<&str, Vec<_>>::new();
    let mut by_host = HashMap::<_, Vec<_>>::new();
    let mut by_path = HashMap::<_, Vec<_>>::new();
    let mut links = HashMap::<_, Vec<_>>::new();
    for member in staying {
        if member.link.is_some() {
            links
                .entry(names::noun(&member.type_name))
                .or_default()
                .push(member);
        }
        for path in member.paths.iter().chain(&member.groups) {
            by_path.entry(path).or_default().push(member);
        }
        for host in member.place.hosts() {
            by_host.entry(host).or_default().push(member);
        }
        for (attribute, text) in &member.strings {
            for name in mentioned(attribute, text) {
                mentions
                    .entry(name)
                    .or_default()
                    .push((member, attribute, text));
            }
        }
    }
    let namesakes = &Namesakes::new(deleted.iter().chain(staying));
    let mut losses = dependents(deleted, staying);
    let mut going = Vec::from_iter(
        deleted
            .iter()
            .map(|member| (member, &member.address, Certainty::Certain)),
    );
    while let Some((outer, cause, at_most)) = going.pop() {
        let is_container = outer
            .declared
            .as_ref()
            .is_some_and(|declared| declared.contents.is_some());
        let declared = staying
            .iter()
            .take_while(|_| is_container)
            .filter(|inner| outer.declares(inner));
        // A server takes everything on it along. A DNS record may have its name as an ID too.
        let server = outer.get("endpoint").map(place::host).or_else(|| {
            outer
                .get("id")
                .filter(|id| !id.contains('.'))
                .map(str::to_owned)
        });
        let hosted = server
            .and_then(|server| by_host.get(&server))
            .into_iter()
            .flatten()
            .copied()
            .filter(|inner| {
                !outer.place.may_be(&inner.place)
                    && (outer.get("endpoint").is_some()
                        || inner.dependencies.contains(&outer.address))
            });
        let linked = outer
            .link
            .as_ref()
            .and(links.get(names::noun(&outer.type_name)))
            .into_iter()
            .flatten()
            .filter(|inner| outer.unlinks(inner));
        let same = outer
            .paths
            .iter()
            .chain(&outer.contents)
            .filter_map(|path| by_path.get(path))
            .flatten()
            .chain(linked)
            .copied()
            .filter(|inner| outer.may_guess_about(inner) && outer.place.may_be(&inner.place));
        // If an object of another type has the same path, references tell which of the two is
        // meant.
        let rival = outer.get("path").or(outer.get("id")).and_then(|path| {
            mentions.get(path)?.iter().find(|(other, ..)| {
                other.type_name != outer.type_name
                    && other.get("id") == Some(path)
                    && other.get("path") == Some(path)
            })
        });
        let is_in_rival = |inner: &Member| {
            rival.is_some_and(|(rival, ..)| {
                inner.dependencies.contains(&rival.address)
                    && !inner.dependencies.contains(&outer.address)
            })
        };
        let guessed = outer.names().flat_map(|name| {
            mentions
                .get(name)
                .into_iter()
                .flatten()
                .filter_map(move |&(inner, attribute, text)| {
                    let certainty = outer.weigh(name, inner, attribute, text)?;
                    let evidence = match certainty {
                        Certainty::Possible => namesakes.evidence(outer, name, inner, attribute),
                        _ => Evidence::Value,
                    };
                    Some((inner, certainty, evidence))
                })
        });
        for (inner, certainty, evidence) in declared
            .map(|inner| (inner, Certainty::Certain))
            .chain(hosted.chain(same).map(|inner| (inner, Certainty::Likely)))
            .map(|(inner, certainty)| (inner, certainty, Evidence::Value))
            .chain(guessed.filter(|(inner, ..)| !is_in_rival(inner)))
        {
            let certainty = certainty.min(at_most);
            if losses
                .get(&inner.address)
                .is_none_or(|known| (known.certainty, known.evidence) < (certainty, evidence))
            {
                losses.insert(
                    inner.address.clone(),
                    Loss {
                        cause: cause.clone(),
                        certainty,
                        evidence,
                    },
                );
                // A guess on top of a weak guess would name most of a project.
                going
                    .extend((certainty > Certainty::Possible).then_some((inner, cause, certainty)));
            }
        }
    }
    losses
}

/// The objects that depend on a deleted one, in any provider and location.
fn dependents(deleted: &[Member], staying: &[Member]) -> BTreeMap<Address, Loss> {
    let deleted: HashMap<_, _> = deleted
        .iter()
        .map(|member| (&member.address, member))
        .collect();
    let mut shared = HashMap::new();
    let mut losses = BTreeMap::new();
    for member in staying {
        let search = || {
            member.dependencies.iter().find(|address| {
                deleted
                    .get(address)
                    .is_some_and(|outer| outer.may_guess_about(member))
            })
        };
        let cause = match member.dependencies.parts() {
            Parts::Junction(junction) => *shared
                .entry((junction.id(), member.declared.is_some()))
                .or_insert_with(search),
            Parts::Addresses(_) => search(),
        };
        losses.extend(cause.map(|cause| {
            (
                member.address.clone(),
                Loss {
                    cause: cause.clone(),
                    certainty: Certainty::Possible,
                    evidence: Evidence::Dependency,
                },
            )
        }));
    }
    losses
}

#[cfg(test)]
mod tests {
    use super::Certainty::*;
    use super::*;
    use crate::records::Handle;

    /// From a type and `attribute=value` pairs.
    fn member(address: &str, text: &'static str) -> Member {
        let (type_name, pairs) = text.split_once(' ').unwrap();
        let pairs = pairs.split(' ').map(|pair| pair.split_once('=').unwrap());
        Member {
            coordinates: pairs
                .clone()
                .map(|(name, text)| (name.into(), text.to_owned()))
                .collect(),
            paths: Vec::new(),
            groups: Vec::new(),
            contents: None,
            link: None,
            has_signature: text.contains(" name="),
            required: vec!["node".into()],
            address: address.parse().unwrap(),
            type_name: type_name.to_owned(),
            instance: "$p".parse().unwrap(),
            place: Place::new("p", Handle::NONE),
            dependencies: Dependencies::default(),
            references: Dependencies::default(),
            strings: pairs
                .map(|(name, text)| (name.into(), text.to_owned()))
                .collect(),
            declared: None,
        }
    }

    fn evidence(deleted: &[Member], staying: &[Member]) -> Evidence {
        losses(deleted, staying)[&staying[0].address].evidence
    }

    #[test]
    fn only_a_reference_shows_that_a_namesake_is_meant() {
        let table = [member("table", "x_table id=shop name=shop arn=t1")];
        let role = || member("role", "x_role id=shop name=shop");
        let policy =
            |text| member("policy", text).with_references([role().address].into_iter().collect());
        for (policy, expected) in [
            (policy("x_policy role=shop"), Evidence::Namesake),
            (policy("x_policy role=shop target=t1"), Evidence::Value),
            (member("policy", "x_policy role=shop"), Evidence::Value),
        ] {
            assert_eq!(evidence(&table, &[policy, role()]), expected);
        }
    }

    #[test]
    fn a_name_within_one_parent_means_nothing_in_another() {
        let policy = [member("policy", "x_policy id=b:access name=access role=b")];
        for (other, expected) in [
            ("x_role id=a policy.name=access", Evidence::Namesake),
            ("x_role id=b policy.name=access", Evidence::Value),
            ("x_role id=a policy.id=b:access", Evidence::Value),
            ("x_other_role id=a policy.name=access", Evidence::Value),
        ] {
            let staying = [member("other", other), member("parent", "x_role id=b")];
            assert_eq!(evidence(&policy, &staying), expected, "{other}");
        }
    }

    #[test]
    fn containment_is_told_from_a_reference_and_from_a_shared_name() {
        let (mount, database, role) = (
            "vault_mount id=kv path=kv",
            "postgresql_database id=shop name=shop",
            "postgresql_role id=shop name=shop",
        );
        let schema = "postgresql_schema id=shop.sales name=sales database=shop";
        for (deleted, staying, expected) in [
            (mount, "vault_kv_secret id=kv/db path=kv/db", Some(Likely)),
            (
                mount,
                "vault_kv_secret_v2 id=kv/data/db mount=kv",
                Some(Likely),
            ),
            (mount, "vault_kv_secret id=kv2/db path=kv2/db", None),
            (
                mount,
                "vault_transit_key id=kv/keys/a backend=kv",
                Some(Likely),
            ),
            (
                "helm_release id=a name=a namespace=x",
                "helm_release id=a name=a namespace=y",
                None,
            ),
            (
                "aws_iam_role id=a path=/team/",
                "aws_iam_role id=b path=/team/b/",
                None,
            ),
            (
                "vault_kv_secret id=kv/a path=kv/a",
                "vault_kv_secret_v2 id=kv/a/b path=kv/a/b",
                None,
            ),
            (
                "vault_pki_role id=pki/a name=a",
                "vault_approle_role id=auth/role/a role_name=a",
                None,
            ),
            (
                "consul_service id=a name=a node=x",
                "consul_service id=a name=a node=y",
                None,
            ),
            (
                "consul_node id=x-1 name=x",
                "consul_service id=a name=a node=x",
                Some(Likely),
            ),
            (
                "vault_identity_group id=1 name=a",
                "vault_kv_secret id=kv/a/b path=kv/a/b",
                None,
            ),
            (database, schema, Some(Likely)),
            (database, database, Some(Likely)),
            (role, schema, Some(Possible)),
            (role, database, None),
            (
                "aws_kms_key id=k1",
                "aws_db_instance id=db kms_key_id=k1",
                Some(Possible),
            ),
            ("consul_keys id=consul", "consul_keys id=consul", None),
            (
                "kubernetes_namespace_v1 id=shop",
                "helm_release id=web namespace=shop",
                Some(Likely),
            ),
        ] {
            let found = losses(&[member("old", deleted)], &[member("other", staying)]);
            assert_eq!(
                found.values().next().map(|loss| loss.certainty),
                expected,
                "{deleted}; {staying}"
            );
        }
    }
}
