//! The addresses that a plan covers. `--target` also selects dependencies, and `--exclude` also
//! excludes dependents. In a destroy, it is the other way round.

use std::collections::{HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::dependencies::Parts;
use pravo_model::{Address, Dependencies, JunctionId, Prefixes};
use serde::{Deserialize, Serialize};

/// The addresses that a plan covers, in both the specification and the state.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Scope(HashSet<Address>);

impl Scope {
    pub(crate) fn holds(&self, address: &Address) -> bool {
        self.0.contains(address)
    }
}

/// Direct dependencies of every address in the specification or the state.
pub(crate) type Edges = HashMap<Address, Dependencies>;

/// The addresses from the command line.
pub(crate) struct Selection<'a> {
    pub(crate) targets: &'a [Address],
    pub(crate) excludes: &'a [Address],
    pub(crate) destroy: bool,
    /// Records that were removed from the specification, and are therefore deleted.
    pub(crate) left: HashSet<&'a Address>,
}

/// Computes the scope. An address that matches nothing is an error.
pub(crate) fn scope(edges: &Edges, named: &Selection<'_>) -> Result<Scope, Vec<Diagnostic>> {
    let names = || named.targets.iter().chain(named.excludes);
    let prefixes = Prefixes::from_iter(names());
    let matched = prefixes.matched(edges.keys());
    let unknown: Vec<Diagnostic> = names()
        .filter(|name| !matched.has(name))
        .map(names_nothing)
        .collect();
    if !unknown.is_empty() {
        return Err(unknown);
    }
    let below = |names: &[Address]| -> Vec<Address> {
        let prefixes = Prefixes::from_iter(names);
        edges
            .keys()
            .filter(|address| prefixes.cover(address))
            .cloned()
            .collect()
    };
    let targets = below(named.targets);
    let mut held: HashSet<Address> = if targets.is_empty() {
        edges.keys().cloned().collect()
    } else if named.destroy {
        with_dependents(&targets, edges)
    } else {
        // A deletion also selects the resources that it has to wait for.
        let left: Vec<Address> = targets
            .iter()
            .filter(|address| named.left.contains(address))
            .cloned()
            .collect();
        with_dependencies(
            targets
                .into_iter()
                .chain(with_dependents(&left, edges))
                .collect(),
            edges,
        )
    };
    if !named.excludes.is_empty() {
        let excluded = below(named.excludes);
        let excluded = if named.destroy {
            with_dependencies(excluded, edges)
        } else {
            with_dependents(&excluded, edges)
        };
        held.retain(|address| !excluded.contains(address));
        if !named.destroy {
            // Anything that an excluded resource still uses is not deleted.
            let used = with_dependencies(excluded.into_iter().collect(), edges);
            held.retain(|address| !(named.left.contains(address) && used.contains(address)));
        }
    }
    Ok(Scope(held))
}

/// The error for an address that is neither in the specification nor in the state.
pub(crate) fn names_nothing(address: &Address) -> Diagnostic {
    Diagnostic::error(
        "plan.address",
        format!("{address} does not match any address in the specification or the state"),
    )
    .with_help("pravo state list shows the addresses in the state")
}

/// A vertex of the reversed graph.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Vertex<'e> {
    Address(&'e Address),
    Junction(JunctionId),
}

/// Everything that some addresses depend on, themselves included.
fn with_dependencies(start: Vec<Address>, edges: &Edges) -> HashSet<Address> {
    let mut gone_through = HashSet::new();
    let mut found: HashSet<Address> = start.iter().cloned().collect();
    let mut open = start;
    while let Some(next) = open.pop() {
        for other in edges
            .get(&next)
            .into_iter()
            .flat_map(|dependencies| dependencies.unseen(&mut gone_through))
        {
            if found.insert(other.clone()) {
                open.push(other.clone());
            }
        }
    }
    found
}

/// Everything that depends on some addresses, themselves included.
fn with_dependents(start: &[Address], edges: &Edges) -> HashSet<Address> {
    dependents(start, edges)
        .into_iter()
        .chain(start.iter().cloned())
        .collect()
}

/// Everything that depends on some addresses, directly or not.
pub(crate) fn dependents(start: &[Address], edges: &Edges) -> HashSet<Address> {
    let mut backwards: HashMap<Vertex<'_>, Vec<Vertex<'_>>> = HashMap::new();
    #[expect(clippy::iter_over_hash_type, reason = "the result is a set")]
    for (address, dependencies) in edges {
        let mut open = vec![(Vertex::Address(address), dependencies)];
        while let Some((from, dependencies)) = open.pop() {
            match dependencies.parts() {
                Parts::Addresses(addresses) => addresses
                    .iter()
                    .for_each(|to| backwards.entry(Vertex::Address(to)).or_default().push(from)),
                Parts::Junction(junction) => {
                    let junction_vertex = Vertex::Junction(junction.id());
                    let leads = backwards.entry(junction_vertex).or_default();
                    if leads.is_empty() {
                        open.extend(junction.halves().iter().map(|half| (junction_vertex, half)));
                    }
                    leads.push(from);
                }
            }
        }
    }
    let mut found = HashSet::new();
    let mut open: Vec<Vertex<'_>> = start.iter().map(Vertex::Address).collect();
    while let Some(next) = open.pop() {
        open.extend(
            backwards
                .get(&next)
                .into_iter()
                .flatten()
                .copied()
                .filter(|other| found.insert(*other)),
        );
    }
    let addresses = found.into_iter().filter_map(|vertex| match vertex {
        Vertex::Address(address) => Some(address.clone()),
        Vertex::Junction(_) => None,
    });
    addresses.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(targets: &[&str], excludes: &[&str], destroy: bool, expected: &[&str]) {
        let address = |text: &str| text.parse::<Address>().unwrap();
        // c -> b -> a, g.x on its own, and user -> gone, which was removed from the specification.
        let edges: Edges = [
            ("a", vec![]),
            ("b", vec!["a"]),
            ("c", vec!["b"]),
            ("g.x", vec![]),
            ("gone", vec![]),
            ("user", vec!["gone"]),
        ]
        .into_iter()
        .map(|(name, dependencies)| {
            (
                address(name),
                dependencies.into_iter().map(address).collect(),
            )
        })
        .collect();
        let parse = |names: &[&str]| names.iter().map(|name| address(name)).collect::<Vec<_>>();
        let (targets, excludes) = (parse(targets), parse(excludes));
        let left = address("gone");
        let scope = scope(
            &edges,
            &Selection {
                targets: &targets,
                excludes: &excludes,
                destroy,
                left: [&left].into(),
            },
        );
        let mut held: Vec<String> = match scope {
            Ok(scope) => scope.0.iter().map(Address::to_string).collect(),
            Err(errors) => errors.into_iter().map(|error| error.summary).collect(),
        };
        held.sort();
        assert_eq!(held, expected);
    }

    #[test]
    fn targets_take_dependencies_along_and_excludes_dependents() {
        check(&["b"], &[], false, &["a", "b"]);
        check(&["b"], &[], true, &["b", "c"]);
        check(&[], &["b"], false, &["a", "g.x", "gone", "user"]);
        check(&[], &["b"], true, &["c", "g.x", "gone", "user"]);
        check(&["g"], &[], false, &["g.x"]);
        check(&["c", "g"], &["a"], false, &["g.x"]);
        check(
            &["d"],
            &[],
            false,
            &["d does not match any address in the specification or the state"],
        );
    }

    #[test]
    fn what_is_still_used_is_not_deleted_alone() {
        check(&["gone"], &[], false, &["gone", "user"]);
        check(&[], &["user"], false, &["a", "b", "c", "g.x"]);
    }
}
