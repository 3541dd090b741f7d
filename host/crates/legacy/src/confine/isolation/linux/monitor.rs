//! Notices what a process in a namespace sends to ports on which the gateway does not listen.
//!
//! The kernel refuses these attempts by itself, but it queues a copy of the packet for the monitor
//! first. So after [`PacketMonitor::drain`], every refusal that the process has seen is noted.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;
use std::sync::{Arc, Mutex};

use libc::{
    BPF_ABS, BPF_ALU, BPF_AND, BPF_B, BPF_IND, BPF_JA, BPF_JEQ, BPF_JMP, BPF_LD, BPF_LDX, BPF_MSH,
    BPF_RET,
};
use rustix::net::RecvFlags;
use seccompiler::sock_filter;
use tokio::io::Interest;
use tokio::net::UdpSocket;

use super::filter::instruction;
use super::link::{ConnectionForwarder, DNS};
use crate::lock;

const TCP: u8 = 6;
const UDP: u8 = 17;
const SYN: u32 = 0x02;
const ACK: u32 = 0x10;
const IPV6_HEADER: usize = 40;

/// Enough of a packet for the longest IPv4 header and the ports.
const CAPTURED: usize = 64;

/// More packets than the socket can queue. This ends a drain even if the process never stops
/// sending.
const MAX_DRAINED: usize = 1 << 16;

/// Passes UDP, and the packets that open a TCP connection.
pub(super) const FILTER: [sock_filter; 16] = [
    instruction(BPF_LD | BPF_B | BPF_ABS, 0, 0, 0),
    instruction(BPF_ALU | BPF_AND, 0xf0, 0, 0),
    instruction(BPF_JMP | BPF_JEQ, 0x40, 0, 3),
    // IPv4 and IPv6 each load the protocol, and put the length of their header into the index
    // register.
    instruction(BPF_LDX | BPF_B | BPF_MSH, 0, 0, 0),
    instruction(BPF_LD | BPF_B | BPF_ABS, 9, 0, 0),
    instruction(BPF_JMP | BPF_JA, 3, 0, 0),
    instruction(BPF_JMP | BPF_JEQ, 0x60, 0, 8),
    instruction(BPF_LDX, IPV6_HEADER as u32, 0, 0),
    instruction(BPF_LD | BPF_B | BPF_ABS, 6, 0, 0),
    instruction(BPF_JMP | BPF_JEQ, UDP as u32, 4, 0),
    instruction(BPF_JMP | BPF_JEQ, TCP as u32, 0, 4),
    // TCP's flags.
    instruction(BPF_LD | BPF_B | BPF_IND, 13, 0, 0),
    instruction(BPF_ALU | BPF_AND, SYN | ACK, 0, 0),
    instruction(BPF_JMP | BPF_JEQ, SYN, 0, 1),
    instruction(BPF_RET, CAPTURED as u32, 0, 0),
    instruction(BPF_RET, 0, 0, 0),
];

pub(super) struct PacketMonitor {
    /// A packet socket. This type only lets tokio wait for it.
    packets: UdpSocket,
    forwarder: ConnectionForwarder,
    /// Held from receiving a packet until it is noted, so that a second drain cannot overtake the
    /// first.
    draining: Mutex<()>,
}

impl PacketMonitor {
    /// Starts a task that drains the packet socket whenever a packet arrives.
    pub(super) fn start(
        packets: OwnedFd,
        forwarder: &ConnectionForwarder,
    ) -> io::Result<Arc<Self>> {
        let packets = UdpSocket::from_std(packets.into())?;
        let monitor = Arc::new(Self {
            packets,
            forwarder: forwarder.clone(),
            draining: Mutex::default(),
        });
        let running = Arc::clone(&monitor);
        forwarder.spawn(async move {
            while running.packets.readable().await.is_ok() {
                // This clears the readiness, which the next packet sets again.
                let _ = running.packets.try_io(Interest::READABLE, || {
                    Err::<(), _>(io::ErrorKind::WouldBlock.into())
                });
                running.drain();
            }
        });
        Ok(monitor)
    }

    /// Reads the queued packets, and records a refusal for each one that the gateway does not
    /// serve.
    pub(super) fn drain(&self) {
        let _draining = lock(&self.draining);
        for _ in 0..MAX_DRAINED {
            let mut packet = [0; CAPTURED];
            if rustix::net::recv(&self.packets, &mut packet, RecvFlags::DONTWAIT).is_err() {
                return;
            }
            let Some(header) = parse_header(&packet) else {
                continue;
            };
            let destination = header.destination;
            match header.protocol {
                TCP if !self.forwarder.ports.contains(&destination.port()) => {
                    self.forwarder.gateway.refuse_connection(destination)
                }
                UDP if header.source_port != DNS && destination.port() != DNS => {
                    self.forwarder.refuse_datagram(Some(destination))
                }
                _ => {}
            }
        }
    }
}

struct PacketHeader {
    protocol: u8,
    source_port: u16,
    destination: SocketAddr,
}

/// Parses the start of an IPv4 or IPv6 packet that carries TCP or UDP.
///
/// The offsets are those of the protocol and the destination address in each version's header. An
/// IPv4 header states its length in words of four bytes, and both TCP and UDP start with the source
/// port and the destination port. Returns `None` if the packet is too short.
fn parse_header(packet: &[u8]) -> Option<PacketHeader> {
    let first = *packet.first()?;
    let (protocol, address, header) = if first >> 4 == 4 {
        (
            packet.get(9)?,
            IpAddr::from(*packet.get(16..)?.first_chunk::<4>()?),
            usize::from(first & 0xf) * 4,
        )
    } else {
        (
            packet.get(6)?,
            IpAddr::from(*packet.get(24..)?.first_chunk::<16>()?),
            IPV6_HEADER,
        )
    };
    let port = |offset: usize| {
        Some(u16::from_be_bytes(
            *packet.get(header + offset..)?.first_chunk()?,
        ))
    };
    Some(PacketHeader {
        protocol: *protocol,
        source_port: port(0)?,
        destination: SocketAddr::new(address, port(2)?),
    })
}
