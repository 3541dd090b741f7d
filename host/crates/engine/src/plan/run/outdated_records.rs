//! Tests the shortcut of planning Terraform's records without reading their objects.
//!
//! The shortcut assumes that a provider plans the same change from a stored record as from a fresh
//! read. That is wrong after a failed update, and for providers that apply a changed setting only
//! while they read. These checks look for signs of that.

use std::collections::HashSet;

use pravo_model::Value;
use pravo_model::provider::Storage;
use pravo_model::settings::DefaultTags;

use super::skipped::DecidedPass;
use crate::plan::data::reads::Cause;
use crate::plan::graph::node::{Node, ReadStatus, VisitedNode};
use crate::plan::resource::reads::ReadRequest;
use crate::providers::old_sdk::equivalent;
use crate::providers::subject::Subject;
use crate::records::{LastRead, LoadRecords};
use crate::run::failure::Failure;

/// If a read has revealed a change that Terraform's record did not show, the other records of that
/// provider instance may hide one too. Finds those that pravo has never read.
pub(super) fn next_to_hidden_changes(
    pass: &DecidedPass<'_, '_>,
) -> Result<Vec<ReadRequest>, Failure> {
    let graph = &pass.draft.graph;
    let mode = pass.dispatcher.rules.mode;
    let mut unread: Vec<_> = graph
        .iter()
        .filter(|(_, node)| node.is_assumed() && !mode.has_planned(&node.address))
        .collect();
    if unread.is_empty() {
        return Ok(Vec::new());
    }

    let mut doubted_instances = HashSet::new();
    for (_, node) in graph.iter() {
        if !doubted_instances.contains(&node.instance) && has_hidden_change(pass, node)? {
            doubted_instances.insert(&node.instance);
        }
    }

    unread.retain(|(_, node)| doubted_instances.contains(&node.instance));
    let ids = unread.into_iter().map(|(id, _)| id);
    Ok(ReadRequest::for_each(ids, Cause::HiddenChange))
}

/// Whether pravo's first read of an object has led to a change. Any object that the plan reads can
/// stand in for the sample, including an edited one. A missing object is left to the checks of the
/// account, since it says nothing about the records of those that exist.
fn has_hidden_change(pass: &DecidedPass<'_, '_>, node: &Node) -> Result<bool, Failure> {
    let Some(change) = node.visited() else {
        return Ok(false);
    };
    if node.reading != ReadStatus::Read
        || !node.has_action()
        || change.before.is_null()
        || change.after.is_null()
    {
        return Ok(false);
    }

    // A sample is chosen among the records that have shown no change as they are stored.
    if pass.dispatcher.reads.is_sample(&node.address) {
        return Ok(true);
    }

    // The node's own head already has the time of this plan's read.
    let Some(record) = pass.draft.prior.view.load(node.stored_address())? else {
        return Ok(false);
    };
    if record.head.last_read != LastRead::Assumed {
        return Ok(false);
    }
    let stored = change.subject.restore_current(Some(&record));
    Ok(restores_stored_value(change, &stored))
}

/// Whether a change sets an attribute to the value that the stored record already had. A plan of
/// that record could not have shown this part of the change.
fn restores_stored_value(change: &VisitedNode, stored: &Value) -> bool {
    let mut planned_attributes = change.after.as_map().into_iter().flatten();
    planned_attributes.any(|(name, planned)| {
        equivalent(stored.attribute(name), planned)
            && !equivalent(planned, change.before.attribute(name))
    })
}

/// Finds the skipped records that have a default tag which their provider no longer has.
///
/// Such a provider removes a leftover tag only after a read has moved it to the resource's own
/// tags. A sample cannot be relied on to show that, because it may have no tags.
pub(super) fn with_leftover_default_tags(
    pass: &DecidedPass<'_, '_>,
) -> Result<Vec<ReadRequest>, Failure> {
    let DecidedPass {
        draft, dispatcher, ..
    } = *pass;
    let pool = &dispatcher.pool;

    let mut to_read = Vec::new();
    for (id, node) in draft.graph.iter() {
        // Other skipped records have a fingerprint from a read with the provider's current tags.
        let was_planned_as_stored = node.reading == ReadStatus::Skipped
            && node.storage == Storage::Service
            && node.visited().is_some();
        if (node.is_assumed() || was_planned_as_stored)
            && !dispatcher.rules.mode.has_planned(&node.address)
            && let Some(instance) = &node.instance
            && let Some(provider) = dispatcher.instances.at(instance)
            && let Some(default_tags) = &provider.connection(pool).default_tags
            && let Some(record) = draft.prior.view.load(node.stored_address())?
            && let Ok(subject) = Subject::of_record(pool, &record)
            && has_leftover_tag(&subject.restore_current(Some(&record)), default_tags)
        {
            to_read.push(id);
        }
    }
    Ok(ReadRequest::for_each(to_read, Cause::DefaultTags))
}

/// Whether a stored object has a tag that is neither its own nor one of the current defaults.
fn has_leftover_tag(stored: &Value, default_tags: &DefaultTags) -> bool {
    let own_tags = stored.attribute(default_tags.own_attribute);
    let all_tags = stored.attribute(default_tags.merged_attribute);
    all_tags.as_map().into_iter().flatten().any(|(key, value)| {
        own_tags.attribute(key).is_null() && default_tags.tags.get(key.as_str()) != Some(value)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_is_left_over_unless_the_resource_or_the_provider_still_sets_it() {
        let default_tags = DefaultTags {
            own_attribute: "tags",
            merged_attribute: "tags_all",
            tags: [("owner".to_owned(), Value::from("shop"))].into(),
        };
        let tag = |key: &'static str, value: &str| Value::object([(key, Value::from(value))]);

        for (own, all, expected) in [
            (Value::Null, Value::Null, false),
            (Value::Null, tag("owner", "shop"), false),
            (tag("owner", "bank"), tag("owner", "bank"), false),
            (tag("tier", ""), tag("tier", ""), false),
            (Value::Null, tag("owner", "bank"), true),
            (Value::Null, tag("tier", "gold"), true),
        ] {
            let stored = Value::object([("tags", own), ("tags_all", all)]);
            assert_eq!(
                has_leftover_tag(&stored, &default_tags),
                expected,
                "{stored:?}"
            );
        }
    }
}
