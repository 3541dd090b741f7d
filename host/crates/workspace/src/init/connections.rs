//! Approval of clusters and proxies. These grants depend on the operator's environment.
//!
//! `init` asks about them last, because it needs the providers' schemas to evaluate which cluster an instance selects. Other machines and other tags
//! may select other clusters, so an approval is kept until its selector resolves to a different cluster.

use pravo_engine::{Known, Wanted};
use pravo_model::capability::{Capabilities, ClusterSelector, Grants};
use pravo_model::specification::Instance;
use pravo_net::egress::Proxies;
use pravo_net::kubeconfig::{KubeContext, KubeconfigError};
use pravo_registry::{Entry, LockFile, LockedComponent};

use crate::{Error, Loader};

/// Clusters and proxies that a lock file does not approve yet.
pub struct Connections {
    /// The contents of the lock file once all of them are approved.
    lock: LockFile,
    lines: Vec<String>,
}

impl Connections {
    /// Finds the clusters and proxies that need approval, or returns `None` if there are none. For a pull request, this fails unless the target
    /// branch approves them.
    pub async fn propose(loader: &Loader, lock: &LockFile) -> Result<Option<Self>, Error> {
        let (lock, lines) = extended(loader, lock).await?;
        if lines.is_empty() {
            return Ok(None);
        }
        loader.check_lock(&lock)?;
        Ok(Some(Self { lock, lines }))
    }

    /// One line for each change to the lock file.
    pub fn lines(&self) -> &[String] {
        &self.lines
    }

    /// Writes the approvals to the lock file. Returns whether it has changed.
    pub fn grant(self, loader: &Loader) -> Result<bool, Error> {
        Ok(self.lock.write(loader.directory())?)
    }
}

/// Returns a line for each cluster and proxy that a lock file lacks. Returns none if that cannot be determined, because a job that only installs
/// providers may lack the state's credentials.
pub async fn unapproved(loader: &Loader, lock: &LockFile) -> Vec<String> {
    extended(loader, lock).await.map(|(_, lines)| lines).unwrap_or_default()
}

/// Returns a copy of the lock file with this environment's clusters and proxies added, and a line that describes each change.
async fn extended(loader: &Loader, lock: &LockFile) -> Result<(LockFile, Vec<String>), Error> {
    let mut entries: Vec<_> = lock.components().cloned().collect();
    let instances = if entries.iter().any(|entry| entry.needs.kubeconfig) { instances(loader).await? } else { Vec::new() };
    let (mut lines, proxies) = (Vec::new(), Proxies::new(loader.environment()));
    for entry in &mut entries {
        let contexts = selected(loader, entry, &instances)?;
        lines.extend(extend(&mut entry.approved, &contexts, &proxies).into_iter().map(|line| format!("{} {line}", entry.package.short())));
        for unused in entry.approved.clusters.iter().filter(|cluster| contexts.iter().all(|selected| selected.cluster() != *cluster)) {
            loader
                .reporter
                .note(&format!("Note: pravo.lock also approves the {unused}, which this run does not use; delete its entry to withdraw that."));
        }
    }
    let mut lock = lock.clone();
    lock.extend(entries.into_iter().map(Entry::Component));
    Ok((lock, lines))
}

async fn instances(loader: &Loader) -> Result<Vec<Instance>, Error> {
    let workspace = loader.open()?;
    let (view, front_end) = (workspace.view()?, workspace.loaded.front_end());
    Ok(workspace.quiet_engine(&front_end).evaluation(&*view, Known::Records, Wanted::Nothing).instances().await)
}

/// The contexts that a provider's instances select. A missing kubeconfig is not an error, because an apply may have to create it first.
fn selected(loader: &Loader, entry: &LockedComponent, instances: &[Instance]) -> Result<Vec<KubeContext>, Error> {
    let mut contexts = Vec::new();
    for instance in instances.iter().filter(|instance| entry.needs.kubeconfig && instance.binding.package == entry.package.to_string()) {
        let later = |reason: &str| loader.reporter.note(&format!("{}: {reason}; then run pravo init again", instance.address));
        match ClusterSelector::of(&instance.config).map(|selector| loader.select_cluster(&selector, &entry.approved)) {
            Some(Ok(found)) => contexts.push(found),
            Some(Err(missing @ KubeconfigError::Missing(_))) => later(&missing.to_string()),
            Some(Err(error)) => return Err(Error::message("init.kubeconfig", format!("{}: {error}", instance.address))),
            None => later("its cluster is not known yet; apply what it depends on"),
        }
    }
    Ok(contexts)
}

/// Approves these clusters, and the proxies for all hosts. Returns a line for each change.
fn extend(approved: &mut Grants, contexts: &[KubeContext], configured: &Proxies) -> Vec<String> {
    let mut lines = Vec::new();
    for context in contexts {
        let new = context.cluster();
        if approved.clusters.insert(new.clone()) {
            lines.push(format!("needs {new}"));
            lines.extend(context.command_line().map(|words| format!("needs pravo to run {words:?}")));
            // People connect to the same cluster with different plugins and proxies, so those approvals coexist.
            let moved = approved
                .clusters
                .extract_if(.., |old| old.selector == new.selector && (&old.server, &old.authority) != (&new.server, &new.authority));
            lines.extend(moved.map(|old| format!("no longer uses {old}")));
        }
    }
    let hosts = approved.net.iter().chain(contexts.iter().filter_map(KubeContext::direct_host));
    let proxies = Capabilities { proxies: hosts.flat_map(|host| configured.before(host)).collect(), ..Capabilities::default() }.beyond(approved);
    lines.extend(proxies.iter().map(|proxy| format!("needs {proxy}")));
    approved.proxies.extend(proxies.proxies);
    lines
}
