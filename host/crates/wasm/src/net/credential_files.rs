//! The files behind a provider's credentials, which its file grants must not reach.

use std::path::{Path, PathBuf};

use pravo_model::capability::{Credential, Grants, SecretSource};

use super::kubeconfig::KubeContext;
use super::secret::locate;

/// The files that pravo reads or runs for some grants. Paths are absolute.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct CredentialFiles {
    /// Tokens, keys and kubeconfigs.
    pub secrets: Vec<PathBuf>,
    /// Certificate authorities, apart from those of clusters, which are pinned.
    pub authorities: Vec<PathBuf>,
    /// What commands name. Whoever can write one may run code outside the sandbox.
    pub scripts: Vec<PathBuf>,
}

impl CredentialFiles {
    /// Those of the hosts and clusters among grants. Runs no command.
    pub fn of(grants: &Grants, root: &Path) -> Self {
        let mut files = Self::default();
        let file = |source: &SecretSource| if let SecretSource::File(path) = source { Some(locate(path, root)) } else { None };
        for terms in grants.net.iter().map(|host| host.terms()) {
            files.secrets.extend(terms.credential.iter().flat_map(Credential::sources).filter_map(file));
            files.authorities.extend(terms.authority.iter().filter_map(file));
            for source in terms.sources() {
                if let SecretSource::Command(words) = source {
                    files.scripts.extend(named_by(words, root, root));
                }
            }
        }
        for context in grants.clusters.iter().filter_map(|cluster| KubeContext::load(&cluster.selector, root).ok()) {
            files.secrets.extend(context.secret_files());
            files.scripts.extend(context.plugin().into_iter().flat_map(|(words, directory)| named_by(&words, directory, root)));
        }
        files
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &PathBuf> {
        self.secrets.iter().chain(&self.authorities).chain(&self.scripts)
    }
}

/// A program that is given by its path from `directory`, and the existing files that the other words name, also within a line for a shell.
fn named_by(command: &[String], directory: &Path, root: &Path) -> Vec<PathBuf> {
    let Some((program, arguments)) = command.split_first() else { return Vec::new() };
    let words = arguments.iter().flat_map(|word| word.split(|c: char| c.is_whitespace() || "=;&|<>()'\"`".contains(c)).chain([word.as_str()]));
    words.map(|word| locate(word, root)).filter(|path| path.is_file()).chain(program.contains('/').then(|| locate(program, directory))).collect()
}
