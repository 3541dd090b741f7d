//! Outbound HTTP, its policy, and credentials.
//!
//! This crate is internal to pravo, and has no stable API. It takes variables and the home
//! directory from an [`Environment`](pravo_files::Environment), and knows nothing about
//! WebAssembly, states or registries.
//!
//! The exceptions are the AWS SDK, `google-cloud-auth` and `object_store`, which read the variables
//! of some logins from the process. `login/process.rs` refuses those logins if the two environments
//! differ, and the guide of `pravo-state` lists them.
//!
//! There are three clients. `egress` sends requests on behalf of code that is not trusted, and
//! enforces its grants. On behalf of the operator, `download` fetches packages, and
//! `login/transport.rs` reaches buckets and their login services.
//!
//! | Question | Module |
//! |---|---|
//! | May a provider send this request? Does it count as a read? | `egress/policy.rs`, with the rules in `pravo_model::capability` |
//! | What is recorded of a provider's requests and files, and which grants follow from that? | `activity` |
//! | Which approval would let a refused request pass? | `egress/missing.rs` |
//! | What can a provider do with a TCP connection? | `egress/tcp.rs` |
//! | How does a Terraform provider's traffic reach the policy? | `gateway` |
//! | How are its requests and responses streamed? | `egress/relay` |
//! | How many requests does a service get at once? | `egress/adaptive.rs` |
//! | When is a request delayed or retried? | `egress/throttle.rs`, `egress/retry.rs` |
//! | How does the user learn of a wait, and end it? | `waits` |
//! | How are responses bounded, and credentials masked in them? | `egress/response.rs` |
//! | How are requests recorded and played back? | `egress/cassette` |
//! | Which addresses, proxies and certificates may a connection use? | `connection` |
//! | Where does a credential come from, and when is it renewed? | `credential` |
//! | How is an OAuth token obtained? | `credential/oauth.rs`, `credential/jwt.rs` |
//! | How does pravo log in for a Terraform provider? | `credential/login.rs`, `credential/vault.rs`, `credential/vault_child.rs`, `credential/github.rs`, `kubeconfig/overrides.rs` |
//! | How is a command run that prints a secret? | `command` |
//! | Which cluster does a kubeconfig select, and is it the approved one? | `kubeconfig` |
//! | Which cluster will a Terraform provider contact? | `kubeconfig/lenient.rs` |
//! | What is in an AWS profile, and which keys does it lead to? | `aws` |
//! | How does pravo log in to Google Cloud and Azure? | `google`, `azure` |
//! | What do the logins to clouds share, and when are they renewed? | `login`, `login/cache.rs` |
//! | Which proxies, authorities and redirects apply to them and to buckets? | `login/network.rs`, `login/transport.rs`, `verifier` |
//! | Which files and programs do kubeconfigs and AWS profiles refer to? | `scan` |
//! | Which login goes with a download, and what happens on a redirect? | `download` |
//! | Which proxies and certificate authorities do other clients use? | `system` |

#![warn(unreachable_pub)]
#![deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing)]

pub mod activity;
pub mod aws;
pub mod azure;
pub mod command;
mod connection;
pub mod credential;
pub mod download;
pub mod egress;
mod error;
pub mod gateway;
pub mod google;
pub mod kubeconfig;
pub mod login;
pub mod scan;
pub mod system;
pub mod verifier;
mod waits;

use std::sync::{Mutex, MutexGuard, PoisonError};

const DEFAULT_USER_AGENT: http::HeaderValue =
    http::HeaderValue::from_static(concat!("pravo/", pravo_model::release_version!()));

/// Locks a mutex whose value stays consistent even if a thread panics while holding it.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
