//! Finds the setting that names a host, so that advice holds for every stage of a project.

use pravo_model::capability::{Grants, Host, Service};
use serde_json::json;

use super::ProviderInstance;
use crate::location::is_server_setting;

/// Whether a grant with `host: setting:` can stand for one of a provider's own hosts. The logins of
/// AWS and Kubernetes find their hosts in other ways.
pub(crate) fn can_follow_setting(host: &Host) -> bool {
    let login = host.terms().provider_login();
    !host.terms().tcp
        && login.is_none_or(|login| !matches!(login.service, Service::Aws | Service::Kubernetes))
}

impl ProviderInstance<'_> {
    /// Finds a setting or variable that names the host of `grant`, and returns an equivalent grant
    /// that refers to it, such as `host: setting: "url"`.
    ///
    /// Each setting or variable that is named like a server is tried as the source of the host, the
    /// settings first. The first whose current value leads to a host that includes `grant` wins.
    pub(super) fn template_for(&self, grant: &Host) -> Option<Host> {
        let config = self.settings.config;
        let settings = config.as_map().into_iter().flatten();
        let settings = settings.map(|(name, _)| ("setting", name.as_str()));
        let variables = self.settings.variable_names().map(|name| ("env", name));
        settings
            .chain(variables)
            .filter(|(_, name)| is_server_setting(&name.to_lowercase()))
            .find_map(|(kind, name)| {
                let bare = Host::try_from(json!({"host": {kind: name}})).ok()?;
                let mut terms = grant.terms().clone();
                terms.setting.clone_from(&bare.terms().setting);
                let template = bare.with_terms(terms);
                let grants = Grants {
                    net: [template.clone()].into(),
                    ..Grants::default()
                };
                let pins = grants
                    .pins_for(config, &|name| self.settings.variable(&[name]))
                    .ok()?;
                pins.iter()
                    .any(|pin| pin.includes(grant))
                    .then_some(template)
            })
    }

    /// For each host that pravo has taken from a setting, adds a grant that refers to the setting,
    /// and one for its current value. These allow nothing new, but advice and proposals can then
    /// name the setting.
    pub(crate) fn with_templates(&self, grants: &Grants) -> Grants {
        let mut named = grants.clone();
        let found = grants
            .net
            .iter()
            .filter(|host| self.asked.net.is_empty() && can_follow_setting(host));
        for written in found.filter_map(|host| grants.as_written(host)) {
            if let Some(template) = self.template_for(&written) {
                named
                    .net
                    .extend([written.with_terms(template.terms().clone()), template]);
            }
        }
        named
    }
}
