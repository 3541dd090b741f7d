//! The volume that goes with a PersistentVolumeClaim.

use serde_json::Value as Json;

use super::losses::DeletionLosses;
use crate::api::Api;
use crate::error::Result;
use crate::list::inventory::InventoryGap;

/// Adds to `losses` the volume that is bound to `claim`, if its data is deleted with the claim.
pub fn add_volume_loss(claim: &Json, losses: &mut DeletionLosses, api: &Api) {
    let Some(name) = claim["spec"]["volumeName"]
        .as_str()
        .filter(|name| !name.is_empty())
    else {
        return;
    };
    let read =
        || -> Result<_> { api.get(&api.target(api.kind("v1", "PersistentVolume")?, None, name)) };
    match read() {
        Ok(Some(volume)) if volume["spec"]["claimRef"]["uid"] == claim["metadata"]["uid"] => {
            if let Some(policy @ ("Delete" | "Recycle")) =
                volume["spec"]["persistentVolumeReclaimPolicy"].as_str()
            {
                losses.add_volume(name, policy);
            }
        }
        Ok(_) => {}
        Err(error) => losses.add_gaps(&[InventoryGap {
            what: format!("the reclaim policy of PersistentVolume/{name}"),
            error: Some(error),
        }]),
    }
}
