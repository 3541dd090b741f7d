//! The sources of binaries: filesystem mirrors, network mirrors, OCI mirrors and registries.

mod filesystem_mirror;
mod http;
mod network_mirror;
mod oci_mirror;
mod registry;
mod signature;

pub(crate) use self::http::{Login, ModulePointer, TerraformHttp, join, shown};
pub(crate) use self::signature::UNKNOWN_KEY;
use crate::binaries::ProviderAddress;
use crate::binaries::config::{CliConfig, InstallLocation};
use crate::oci::Client;
use crate::source::{BinaryOffer, Source};

/// Opens the source of a provider at a location. Nothing is read yet.
pub(crate) fn open<'s>(
    location: InstallLocation,
    address: &'s ProviderAddress,
    config: &'s CliConfig,
    http: &'s TerraformHttp,
    oci: &'s Client,
) -> Box<dyn Source<BinaryOffer> + 's> {
    match location {
        InstallLocation::FilesystemMirror(base) => {
            Box::new(filesystem_mirror::FilesystemMirror { base, address })
        }
        InstallLocation::NetworkMirror(base) => Box::new(network_mirror::NetworkMirror {
            base,
            address,
            config,
            http,
        }),
        InstallLocation::OciMirror(template) => Box::new(oci_mirror::OciMirror {
            template,
            address,
            client: oci,
        }),
        InstallLocation::Direct => Box::new(registry::Registry::new(address, config, http)),
    }
}
