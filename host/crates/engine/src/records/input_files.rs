//! The local files that components have read to plan each resource.
//!
//! The state lists only their paths. The hash of their contents is part of the record's
//! fingerprint, so a list that is missing or outdated makes the resource count as edited, and never
//! hides an edit. That is why a list need not be written together with its record.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use pravo_model::Address;
use pravo_model::provider::{FileQuery, InputFiles, ProviderBinding, Providers};
use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use serde::{Deserialize, Serialize};

type Queries = Arc<[FileQuery]>;

/// The queries by address. Among changes, an empty list removes the stored one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(into = "Vec<Group>", from = "Vec<Group>")]
pub(crate) struct FileLists(BTreeMap<Address, Queries>);

/// The resources of a bulk call have the same list, which is stored once.
#[derive(Serialize, Deserialize)]
struct Group {
    resources: Vec<Address>,
    files: Vec<FileQuery>,
}

impl FileLists {
    pub(crate) fn read(state: &dyn StateView) -> Result<Self, StateError> {
        Ok(AnnotationKey::InputFiles
            .read_json(state)?
            .unwrap_or_default())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, address: &Address) -> Option<&Queries> {
        self.0.get(address).filter(|queries| !queries.is_empty())
    }

    /// Notes the files that were read for a resource. Without `files`, its stored list will be
    /// removed.
    pub(crate) fn set(&mut self, address: &Address, files: Option<&InputFiles>) {
        let queries = files.map(|files| Arc::clone(&files.queries));
        self.0.insert(address.clone(), queries.unwrap_or_default());
    }

    /// The annotation after records have moved or were removed, with these lists in place of the
    /// stored ones. `None` if it would stay the same.
    pub(crate) fn annotation(
        &self,
        state: &dyn StateView,
        moves: &[(Address, Address)],
        removes: &[Address],
    ) -> Result<Option<Annotation>, StateError> {
        let Self(mut lists) = Self::read(state)?;
        for (from, to) in moves {
            if let Some(queries) = lists.remove(from) {
                lists.insert(to.clone(), queries);
            }
        }
        for address in removes {
            lists.remove(address);
        }

        lists.extend(self.0.clone());
        lists.retain(|_, queries| !queries.is_empty());
        let lists = Some(Self(lists)).filter(|lists| !lists.is_empty());
        let encoded = lists.and_then(|lists| serde_json::to_vec(&lists).ok());
        AnnotationKey::InputFiles.update(state, encoded)
    }
}

impl From<Vec<Group>> for FileLists {
    fn from(groups: Vec<Group>) -> Self {
        let lists = groups.into_iter().flat_map(|group| {
            group
                .resources
                .into_iter()
                .zip(std::iter::repeat(Queries::from(group.files)))
        });
        Self(lists.collect())
    }
}

impl From<FileLists> for Vec<Group> {
    fn from(lists: FileLists) -> Self {
        let mut groups: BTreeMap<Queries, Vec<Address>> = BTreeMap::new();
        for (address, queries) in lists.0 {
            groups.entry(queries).or_default().push(address);
        }
        groups
            .into_iter()
            .map(|(files, resources)| Group {
                resources,
                files: files.to_vec(),
            })
            .collect()
    }
}

/// The listed files as they are now. Each list is hashed once.
pub(crate) struct CurrentFiles {
    lists: FileLists,
    hashed: HashMap<(ProviderBinding, Queries), Option<InputFiles>>,
}

impl CurrentFiles {
    pub(crate) fn new(lists: FileLists) -> Self {
        Self {
            lists,
            hashed: HashMap::new(),
        }
    }

    /// Hashes the files that the state lists for `address`, or returns the cached result. `None` if
    /// no files are listed or the provider cannot query them.
    pub(crate) fn of(
        &mut self,
        providers: &dyn Providers,
        binding: &ProviderBinding,
        address: &Address,
    ) -> Option<&InputFiles> {
        let queries = self.lists.get(address)?;
        self.hashed
            .entry((binding.clone(), Arc::clone(queries)))
            .or_insert_with(|| providers.query_files(binding, queries))
            .as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/input-files-1.json").trim_end();
        let lists: FileLists = serde_json::from_str(fixture).unwrap();
        let queries = lists.get(&"b".parse().unwrap()).unwrap();
        assert_eq!(queries[0], FileQuery::Read("site/index.txt".into()));
        assert_eq!(serde_json::to_string(&lists).unwrap(), fixture);
    }
}
