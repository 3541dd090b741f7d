//! The protocols, host names and REST paths of AWS's APIs. `scripts/aws_apis.py` generates the
//! table and describes its format.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::HashMap;
use std::sync::LazyLock;

use super::aws_actions::Action;

static APIS: LazyLock<Vec<AwsApi>> = LazyLock::new(|| {
    include_str!("aws_apis.txt")
        .split("\n= ")
        .skip(1)
        .filter_map(AwsApi::parse)
        .collect()
});

/// One API. Several may share a signing name, even with different protocols.
pub(super) struct AwsApi {
    signing_names: &'static str,
    hosts: &'static str,
    target: &'static str,
    /// Whether it takes the action from the parameter `Action`.
    pub(super) takes_forms: bool,
    routes: &'static str,
}

/// The parts of a request by which a REST API selects an operation.
pub(super) struct RestRequest<'a> {
    pub(super) method: &'a str,
    /// Decoded, and without empty ones.
    pub(super) segments: Vec<Cow<'a, str>>,
    /// Decoded.
    pub(super) parameters: Vec<(Cow<'a, str>, Cow<'a, str>)>,
    pub(super) headers: &'a [(String, Vec<u8>)],
}

/// An operation of a REST API.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) operation: &'static str,
    path: &'static str,
    /// The parameters and headers that it requires.
    conditions: &'static str,
}

impl AwsApi {
    /// Parses one section of the table: a header line, followed by a line for each REST path.
    fn parse(section: &'static str) -> Option<Self> {
        let (header, routes) = section.split_once('\n').unwrap_or((section, ""));
        let mut fields = header.split(' ');
        Some(Self {
            signing_names: fields.next()?,
            hosts: fields.next()?,
            target: fields.next()?,
            takes_forms: fields.next()? == "form",
            routes,
        })
    }

    pub(super) fn all() -> impl Iterator<Item = &'static Self> {
        APIS.iter()
    }

    /// The APIs that have a signing name.
    pub(super) fn signed_as(name: &str) -> impl Iterator<Item = &'static Self> {
        static BY_NAME: LazyLock<HashMap<&str, Vec<&AwsApi>>> = LazyLock::new(|| {
            let mut by_name = HashMap::<_, Vec<_>>::new();
            for api in AwsApi::all() {
                for name in api.signing_names.split(',') {
                    by_name.entry(name).or_default().push(api);
                }
            }
            by_name
        });
        BY_NAME.get(name).into_iter().flatten().copied()
    }

    /// The REST APIs that can hand out credentials, with only the paths that do.
    pub(super) fn issuing() -> impl Iterator<Item = &'static Self> {
        static ISSUING: LazyLock<Vec<AwsApi>> =
            LazyLock::new(|| AwsApi::all().flat_map(AwsApi::issuing_paths).collect());
        ISSUING.iter()
    }

    /// A copy of this API for each of its paths that has an operation which hands out credentials,
    /// with only that path.
    fn issuing_paths(&self) -> impl Iterator<Item = Self> {
        let issues = |entry: &str| {
            entry
                .split_once('=')
                .is_some_and(|(_, name)| Action::new(self.name(), name).issues_credentials())
        };
        self.routes
            .lines()
            .filter(move |line| line.split(' ').skip(1).any(issues))
            .map(|routes| Self { routes, ..*self })
    }

    /// The signing name that its actions are written with.
    pub(super) fn name(&self) -> &'static str {
        self.signing_names
            .split_once(',')
            .map_or(self.signing_names, |(first, _)| first)
    }

    /// Whether the API is served at a host name, given without its region and domain, such as
    /// `api.ecr`.
    pub(super) fn is_at(&self, host: &str) -> bool {
        self.hosts.split(',').any(|own| own == host)
    }

    /// Whether requests in JSON or CBOR address this API by the name `target`.
    pub(super) fn has_target(&self, target: &str) -> bool {
        // Some SDKs leave out a namespace such as `com.amazonaws.cloudtrail.v20131101.`.
        self.target != "-" && self.target.rsplit('.').next() == target.rsplit('.').next()
    }

    /// The most specific operations of this API that match a request. There are several if it is
    /// unclear which the server would choose.
    pub(super) fn routes(&self, resource: &RestRequest<'_>) -> Vec<Route> {
        let matching: Vec<_> = self
            .routes
            .lines()
            .flat_map(|line| Route::matching(line, resource))
            .collect();
        matching
            .iter()
            .filter(|route| !matching.iter().any(|other| other.overrides(route)))
            .copied()
            .collect()
    }
}

impl Route {
    /// The operations in one line of the table that match a request. A line is `PATH[?CONDITIONS]`,
    /// followed by entries `METHOD=Operation`.
    fn matching(line: &'static str, resource: &RestRequest<'_>) -> Vec<Self> {
        let (pattern, operations) = line.split_once(' ').unwrap_or_default();
        let (path, conditions) = pattern.split_once('?').unwrap_or((pattern, ""));
        if !matches_path(words(path, '/'), &resource.segments)
            || !words(conditions, '&').all(|condition| resource.meets(condition))
        {
            return Vec::new();
        }
        let operations = operations
            .split(' ')
            .filter_map(|entry| entry.strip_prefix(resource.method)?.strip_prefix('='));
        operations
            .map(|operation| Self {
                operation,
                path,
                conditions,
            })
            .collect()
    }

    /// A rank for each segment of the path, by which servers prefer the greater path: a literal is
    /// above `*`, and `*` above `**`.
    pub(super) fn precedence(&self) -> Vec<u8> {
        words(self.path, '/')
            .map(|segment| {
                if segment == "**" {
                    0
                } else if segment.starts_with('*') {
                    1
                } else {
                    2
                }
            })
            .collect()
    }

    /// Whether a server certainly prefers this route to `other`: it has all of the other's
    /// conditions, and either a more specific path or an equal one and further conditions.
    fn overrides(&self, other: &Self) -> bool {
        let includes = |one: &Self, other: &Self| {
            words(other.conditions, '&')
                .all(|wanted| words(one.conditions, '&').any(|own| own == wanted))
        };
        match self.precedence().cmp(&other.precedence()) {
            Ordering::Greater => includes(self, other),
            Ordering::Equal => includes(self, other) && !includes(other, self),
            Ordering::Less => false,
        }
    }
}

impl RestRequest<'_> {
    /// Whether the request meets a condition of a route. `@name` needs a header, `name=value` needs
    /// a parameter exactly once with that value, and `name` needs a parameter with any value.
    fn meets(&self, condition: &str) -> bool {
        match (condition.strip_prefix('@'), condition.split_once('=')) {
            (Some(header), _) => self
                .headers
                .iter()
                .any(|(name, _)| name.eq_ignore_ascii_case(header)),
            (_, Some((wanted, expected))) => {
                let mut values = self
                    .parameters
                    .iter()
                    .filter(|(name, _)| name == wanted)
                    .map(|(_, value)| value);
                values.next().is_some_and(|value| value == expected) && values.next().is_none()
            }
            _ => self.parameters.iter().any(|(name, _)| name == condition),
        }
    }
}

fn words(text: &str, separator: char) -> impl Iterator<Item = &str> + Clone {
    text.split(separator).filter(|word| !word.is_empty())
}

/// Whether a path matches a pattern, in which `*` stands for one segment and `**` for one or more.
fn matches_path<'p>(
    mut pattern: impl Iterator<Item = &'p str> + Clone,
    segments: &[Cow<'_, str>],
) -> bool {
    match (pattern.next(), segments.split_first()) {
        (Some("**"), Some((_, rest))) => rest
            .len()
            .checked_sub(pattern.clone().count())
            .and_then(|start| rest.get(start..))
            .is_some_and(|end| matches_path(pattern, end)),
        (Some(word), Some((segment, rest))) => {
            (word == "*" || word == segment) && matches_path(pattern, rest)
        }
        (word, segment) => word.is_none() && segment.is_none(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_of_signing_names_agrees_with_a_search() {
        let known = AwsApi::all().flat_map(|api| api.signing_names.split(','));
        for name in known.chain(["", "s", "S3", "s3,sts", "unknown"]) {
            let has_name = |api: &&AwsApi| api.signing_names.split(',').any(|own| own == name);
            let searched = AwsApi::all().filter(has_name).map(std::ptr::from_ref);
            let indexed = AwsApi::signed_as(name).map(std::ptr::from_ref);
            assert!(indexed.eq(searched), "{name}");
        }
    }
}
