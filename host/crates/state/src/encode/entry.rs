//! History entries, which record the new value at an address.
//!
//! A record's body is stored only once. The newest entry shares it with the current record until
//! that record changes.

use pravo_model::Address;
use pravo_model::state::{Head, Record};

use super::{DecodeContext, body_bytes, decode_body, read_head, read_record, write_head};
use crate::codec::{DecodeError, Decoder, Encoder};

/// The value at an address after a transaction.
#[derive(Debug)]
pub(crate) enum HistoryValue {
    Removed,
    /// Only the head. The body is still that of the current record.
    HeadOnly(Head),
    Record(Box<Record>),
}

const REMOVED: u8 = 0;
/// The encoding from before bodies were compressed.
const PLAIN: u8 = 1;
const HEAD_ONLY: u8 = 2;
const WHOLE: u8 = 3;

/// An entry for a record that has just been written, or removed.
pub(crate) fn entry_bytes(record: Option<&Record>) -> Vec<u8> {
    let mut encoder = Encoder::default();
    encoder.byte(if record.is_some() { HEAD_ONLY } else { REMOVED });
    if let Some(record) = record {
        write_head(&mut encoder, record.address.as_str(), &record.head);
    }
    encoder.finish()
}

/// Adds the record's body to an entry, before that body is replaced. Returns `None` if the entry
/// does not need it.
pub(crate) fn whole_entry(entry: &[u8], body: &[u8]) -> Option<Vec<u8>> {
    match entry.split_first() {
        Some((&HEAD_ONLY, head)) => Some([&[WHOLE], head, body].concat()),
        _ => None,
    }
}

pub(crate) fn is_removal(entry: &[u8]) -> bool {
    entry == [REMOVED]
}

/// A self-contained entry, for a record that has moved or is not the current one.
pub(crate) fn self_contained_entry_bytes(record: Option<&Record>) -> Vec<u8> {
    let entry = entry_bytes(record);
    record
        .and_then(|record| whole_entry(&entry, &body_bytes(record)))
        .unwrap_or(entry)
}

pub(crate) fn decode_entry(
    address: Address,
    bytes: &[u8],
    context: &DecodeContext<'_>,
) -> Result<HistoryValue, DecodeError> {
    let mut decoder = Decoder::new(bytes);
    let kind = decoder.byte()?;
    let entry = match kind {
        REMOVED => HistoryValue::Removed,
        PLAIN => HistoryValue::Record(Box::new(read_record(&mut decoder, address, context)?)),
        HEAD_ONLY => HistoryValue::HeadOnly(read_head(&mut decoder, address.as_str(), context)?),
        WHOLE => {
            let head = read_head(&mut decoder, address.as_str(), context)?;
            return decode_body(address, head, decoder.rest())
                .map(|record| HistoryValue::Record(Box::new(record)));
        }
        _ => return Err(DecodeError("an entry is unknown")),
    };
    decoder.finish().map(|()| entry)
}

impl HistoryValue {
    /// Returns the record. `body` is called if the entry does not contain the body itself.
    pub(crate) fn record(
        self,
        address: Address,
        body: impl FnOnce() -> Option<Vec<u8>>,
    ) -> Result<Option<Record>, DecodeError> {
        match self {
            HistoryValue::Removed => Ok(None),
            HistoryValue::Record(record) => Ok(Some(*record)),
            HistoryValue::HeadOnly(head) => {
                super::decode_body(address, head, &body().ok_or(DecodeError("it has no body"))?)
                    .map(Some)
            }
        }
    }
}
