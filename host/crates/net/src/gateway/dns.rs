//! Answers DNS queries. Every name has an address, granted or not, so that a refusal comes with the
//! request and can name it. A provider might take an unknown name to mean that an object is gone.
//! So a name is only reported as unknown after the real name service has said so.

use std::io;
use std::net::Ipv4Addr;

use pravo_model::capability::Host;
use simple_dns::rdata::{A, RData};
use simple_dns::{CLASS, OPCODE, Packet, PacketFlag, QTYPE, RCODE, ResourceRecord, TYPE};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::connection::IDLE_TIME;

/// In seconds. The address of a name never changes.
const TIME_TO_LIVE: u32 = 3_600;

const HEADER_BYTES: usize = 12;

/// A question takes at most 259 bytes. The rest leaves room for options.
const MAX_QUERY: usize = 1_232;

/// The reply to a query, or `None` if the query is malformed. `is_unknown` and `address_of` get a
/// valid host name in lower case.
pub(super) fn answer(
    query: &[u8],
    is_unknown: impl FnOnce(&str) -> bool,
    address_of: impl FnOnce(&str) -> Option<Ipv4Addr>,
) -> Option<Vec<u8>> {
    // The parser allocates by the counts in the header: one question, no answer, no authority, and
    // perhaps options.
    if query.len() > MAX_QUERY
        || !matches!(query.get(4..HEADER_BYTES)?, [0, 1, 0, 0, 0, 0, 0, 0 | 1])
    {
        return None;
    }
    let query = Packet::parse(query).ok().filter(|query| {
        !query.has_flags(PacketFlag::RESPONSE) && query.opcode() == OPCODE::StandardQuery
    })?;
    let question = query.questions.first()?;

    let mut reply = Packet::new_reply(query.id());
    // Without these flags, Go takes an empty answer for a referral and tries again.
    reply.set_flags(
        PacketFlag::AUTHORITATIVE_ANSWER
            | PacketFlag::RECURSION_DESIRED
            | PacketFlag::RECURSION_AVAILABLE,
    );
    reply.questions.push(question.clone());

    let labels: Vec<_> = question
        .qname
        .as_bytes()
        .map(String::from_utf8_lossy)
        .collect();
    let known_host =
        labels.join(".").parse::<Host>().ok().filter(|host| {
            !host.is_wildcard() && host.port().is_none() && !is_unknown(host.name())
        });
    match known_host {
        None => *reply.rcode_mut() = RCODE::NameError,
        Some(host) if question.qtype == QTYPE::TYPE(TYPE::A) => match address_of(host.name()) {
            Some(address) => {
                reply.answers.push(ResourceRecord::new(
                    question.qname.clone(),
                    CLASS::IN,
                    TIME_TO_LIVE,
                    RData::A(A {
                        address: address.into(),
                    }),
                ));
            }
            None => *reply.rcode_mut() = RCODE::ServerFailure,
        },

        // The name exists, but has no records of other types.
        Some(_) => {}
    }
    reply.build_bytes_vec_compressed().ok()
}

/// Answers the queries on a TCP connection, where each message is preceded by its length. Ends with
/// an error once the connection is closed or idle, or `reply_to` returns `None`.
pub(super) async fn serve(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    reply_to: impl Fn(&[u8]) -> Option<Vec<u8>>,
) -> io::Result<()> {
    loop {
        let exchange = async {
            let mut query = vec![0; stream.read_u16().await?.into()];
            stream.read_exact(&mut query).await?;
            let reply = reply_to(&query).ok_or(io::ErrorKind::InvalidData)?;
            let length = u16::try_from(reply.len()).map_err(io::Error::other)?;
            stream
                .write_all(&[length.to_be_bytes().as_slice(), &reply].concat())
                .await
        };
        tokio::time::timeout(IDLE_TIME, exchange).await??;
    }
}
