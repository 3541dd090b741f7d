//! Terraform providers behind the gateway.

mod approvals;
#[cfg(target_os = "linux")]
mod aws;
#[cfg(target_os = "linux")]
mod before_approval;
#[cfg(target_os = "linux")]
mod by_default;
#[cfg(target_os = "linux")]
mod concurrency;
mod descriptions;
#[cfg(target_os = "linux")]
mod files;
#[cfg(target_os = "linux")]
mod hostile;
#[cfg(target_os = "linux")]
mod levels;
#[cfg(target_os = "linux")]
mod lifetimes;
#[cfg(target_os = "linux")]
mod logins;
#[cfg(target_os = "linux")]
mod lookups;
#[cfg(target_os = "linux")]
mod outages;
mod projects;
#[cfg(target_os = "linux")]
mod proposals;
mod pull_requests;
#[cfg(target_os = "linux")]
mod question;
#[cfg(target_os = "linux")]
mod refusals;
#[cfg(target_os = "linux")]
mod scratch_copy;
mod services;
mod tutorial;
