//! The connections that carry providers' requests.
//!
//! A [`client`] keeps a pool of them. To open one, it [`dial`]s an [`address`] that has passed the
//! checks, or an approved [`proxy`], and then sets up [`tls`]. This uses hyper's client rather than
//! reqwest, which has a single TLS configuration for a proxy and the server behind it, and would
//! present the client certificate to both.

pub(crate) mod address;
pub(crate) mod client;
pub(crate) mod dial;
pub(crate) mod proxy;
pub(crate) mod stream;
pub(crate) mod tls;
