//! Commits as bytes (log format 1). The junctions that a commit refers to come first, so that it
//! can be read on its own.

use std::collections::{HashMap, HashSet};

use pravo_model::dependencies::Parts;
use pravo_model::state::{Change, Origin};
use pravo_model::{Address, Dependencies, JunctionId};

use super::{DecodeContext, read_address, read_head, read_record, write_head, write_record};
use crate::codec::{DecodeError, Decoder, Encoder};
use crate::commit::Commit;
use crate::image::TableImage;

const PUT: u8 = 0;
const REMOVE: u8 = 1;
const MOVE: u8 = 2;
const HEAD: u8 = 3;
const OPEN: u8 = 4;
const CLOSE: u8 = 5;
const PUT_INSTANCE: u8 = 6;
const REMOVE_INSTANCE: u8 = 7;

pub(crate) fn write_commit(encoder: &mut Encoder, commit: &Commit) {
    let mut seen = HashSet::new();
    let mut junctions = Vec::new();
    for set in commit.changes.iter().filter_map(dependencies) {
        collect_junctions(set, &mut seen, &mut junctions);
    }
    encoder.list(&junctions, |encoder, halves| encoder.bytes(halves));

    encoder.number(commit.transaction);
    encoder.option(commit.image.as_ref(), |encoder, image| {
        encoder.bytes(&image.0)
    });
    encoder.list(&commit.changes, write_change);
    encoder.list(&commit.annotations, |encoder, (name, value)| {
        encoder.text(name);
        encoder.option(value.as_deref(), Encoder::bytes);
    });
    encoder.option(commit.record.as_ref(), |encoder, (record, origin)| {
        encoder.bytes(&super::transaction_bytes(record));
        encoder.bytes(&origin_bytes(origin));
    });
}

pub(crate) fn read_commit(decoder: &mut Decoder<'_>) -> Result<Commit, DecodeError> {
    let mut junctions: HashMap<JunctionId, Dependencies> = HashMap::new();
    for bytes in decoder.list(Decoder::bytes)? {
        let joined = Dependencies::joined(super::decode_halves(
            bytes,
            &DecodeContext::new(&|id| junctions.get(&id).cloned()),
        )?);
        if let Parts::Junction(junction) = joined.parts() {
            junctions.insert(junction.id(), joined.clone());
        }
    }
    let resolve_junction = |id| junctions.get(&id).cloned();
    let context = DecodeContext::new(&resolve_junction);

    let transaction = decoder.number()?;
    Ok(Commit {
        transaction,
        image: decoder
            .option(Decoder::bytes)?
            .map(|bytes| TableImage(bytes.to_vec())),
        changes: decoder.list(|decoder| read_change(decoder, &context))?,
        annotations: decoder.list(|decoder| {
            Ok((
                decoder.text()?.to_owned(),
                decoder.option(Decoder::bytes)?.map(<[u8]>::to_vec),
            ))
        })?,
        record: decoder.option(|decoder| {
            Ok((
                super::decode_transaction(transaction, decoder.bytes()?)?,
                decode_origin(decoder.bytes()?)?,
            ))
        })?,
    })
}

fn dependencies(change: &Change) -> Option<&Dependencies> {
    match change {
        Change::Put(record) => Some(&record.head.dependencies),
        Change::Head(_, head) => Some(&head.dependencies),
        Change::Open(intent) => intent
            .record
            .as_ref()
            .map(|record| &record.head.dependencies),
        Change::PutInstance(_, instance) => Some(&instance.dependencies),
        Change::Remove(_) | Change::Move { .. } | Change::Close(..) | Change::RemoveInstance(_) => {
            None
        }
    }
}

/// Adds the encoded junctions of `set` that are not in `seen` yet. Halves come before the junction
/// that joins them.
fn collect_junctions(
    set: &Dependencies,
    seen: &mut HashSet<JunctionId>,
    junctions: &mut Vec<Vec<u8>>,
) {
    if let Parts::Junction(junction) = set.parts()
        && seen.insert(junction.id())
    {
        junction
            .halves()
            .iter()
            .for_each(|half| collect_junctions(half, seen, junctions));
        junctions.push(super::halves_bytes(junction.halves()));
    }
}

/// Writes the tag and the address that every change starts with.
fn tagged<'e>(encoder: &'e mut Encoder, tag: u8, address: &Address) -> &'e mut Encoder {
    encoder.byte(tag);
    encoder.text(address.as_str());
    encoder
}

fn write_change(encoder: &mut Encoder, change: &Change) {
    match change {
        Change::Put(record) => write_record(tagged(encoder, PUT, &record.address), record),
        Change::Remove(address) => _ = tagged(encoder, REMOVE, address),
        Change::Move { from, to } => tagged(encoder, MOVE, from).text(to.as_str()),
        Change::Head(address, head) => {
            write_head(tagged(encoder, HEAD, address), address.as_str(), head)
        }
        Change::Open(intent) => {
            tagged(encoder, OPEN, &intent.address).bytes(&super::intent_bytes(intent))
        }
        Change::Close(address, deposed) => {
            tagged(encoder, CLOSE, address).option(deposed.as_deref(), Encoder::text)
        }
        Change::PutInstance(address, instance) => {
            tagged(encoder, PUT_INSTANCE, address).bytes(&super::instance_bytes(instance))
        }
        Change::RemoveInstance(address) => _ = tagged(encoder, REMOVE_INSTANCE, address),
    }
}

fn read_change(
    decoder: &mut Decoder<'_>,
    context: &DecodeContext<'_>,
) -> Result<Change, DecodeError> {
    let tag = decoder.byte()?;
    let address = read_address(decoder)?;
    Ok(match tag {
        PUT => Change::Put(Box::new(read_record(decoder, address, context)?)),
        REMOVE => Change::Remove(address),
        MOVE => Change::Move {
            from: address,
            to: read_address(decoder)?,
        },
        HEAD => Change::Head(
            address.clone(),
            Box::new(read_head(decoder, address.as_str(), context)?),
        ),
        OPEN => Change::Open(Box::new(super::decode_intent(
            address,
            decoder.bytes()?,
            context,
        )?)),
        CLOSE => Change::Close(address, decoder.option(Decoder::text)?.map(str::to_owned)),
        PUT_INSTANCE => Change::PutInstance(
            address,
            Box::new(super::decode_instance(decoder.bytes()?, context)?),
        ),
        REMOVE_INSTANCE => Change::RemoveInstance(address),
        _ => return Err(DecodeError("a change is unknown")),
    })
}

pub(crate) fn origin_bytes(origin: &Origin) -> Vec<u8> {
    super::json_bytes(origin)
}

pub(crate) fn decode_origin(bytes: &[u8]) -> Result<Origin, DecodeError> {
    serde_json::from_slice(bytes).map_err(|_| DecodeError("its origin cannot be read"))
}
