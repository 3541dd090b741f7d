//! Matches addresses against many groups at once, in a time that does not depend on how many groups
//! there are.

use std::collections::{HashMap, HashSet};

use crate::Address;

/// Addresses that each stand for everything that they [contain](Address::contains).
#[derive(Clone, Debug, Default)]
pub struct Prefixes(HashSet<Box<str>>);

/// The items that each of some prefixes contains.
pub struct Grouped<'p, T>(HashMap<&'p str, Vec<T>>);

impl Prefixes {
    /// Whether one of the prefixes contains an address.
    pub fn cover(&self, address: &Address) -> bool {
        self.around(address).next().is_some()
    }

    /// Assigns each item to the prefixes that contain its address.
    pub fn group<'a, T: Clone>(
        &self,
        items: impl IntoIterator<Item = (&'a Address, T)>,
    ) -> Grouped<'_, T> {
        let mut groups = HashMap::<_, Vec<T>>::new();
        for (address, item) in items {
            if self.0.is_empty() {
                break;
            }
            for prefix in self.around(address) {
                groups.entry(prefix).or_default().push(item.clone());
            }
        }
        Grouped(groups)
    }

    /// Finds out which prefixes contain at least one of the addresses.
    pub fn matched<'a>(&self, addresses: impl IntoIterator<Item = &'a Address>) -> Grouped<'_, ()> {
        self.group(addresses.into_iter().map(|address| (address, ())))
    }

    /// The prefixes that contain an address, outermost first.
    fn around(&self, address: &Address) -> impl Iterator<Item = &str> {
        let text = address.as_str();
        let ancestors = text
            .match_indices(['.', '['])
            .filter_map(|(end, _)| text.get(..end));
        ancestors
            .chain([text])
            .filter_map(|prefix| self.0.get(prefix).map(AsRef::as_ref))
    }
}

impl<'a> FromIterator<&'a Address> for Prefixes {
    fn from_iter<I: IntoIterator<Item = &'a Address>>(addresses: I) -> Self {
        Self(
            addresses
                .into_iter()
                .map(|address| address.as_str().into())
                .collect(),
        )
    }
}

impl<T> Grouped<'_, T> {
    /// The items of a prefix, in the order in which they were given.
    pub fn of(&self, prefix: &Address) -> &[T] {
        self.0.get(prefix.as_str()).map_or(&[], Vec::as_slice)
    }

    /// Whether a prefix has any items.
    pub fn has(&self, prefix: &Address) -> bool {
        self.0.contains_key(prefix.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_agree_with_contains() {
        let all = [
            "a",
            "ab",
            "a.b",
            "a.bc",
            "a.b.c",
            "a[1]",
            "a[10]",
            "a[1].b",
            r#""a.b""#,
            r#""a.b".c"#,
            r#"a."b[1]""#,
            "a._b",
            "a._b(x.y/z)",
        ];
        let all = all.map(|text| text.parse::<Address>().unwrap());
        let prefixes = Prefixes::from_iter(&all);
        let grouped = prefixes.group(all.iter().map(|address| (address, address)));
        for prefix in &all {
            let contained = Vec::from_iter(all.iter().filter(|address| prefix.contains(address)));
            assert_eq!(grouped.of(prefix), contained, "{prefix}");
            assert_eq!(
                Vec::from_iter(
                    all.iter()
                        .filter(|address| Prefixes::from_iter([prefix]).cover(address))
                ),
                contained,
                "{prefix}"
            );
        }
    }
}
