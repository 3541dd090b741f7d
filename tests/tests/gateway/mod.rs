//! Terraform providers behind the gateway.

mod approvals;
mod pull_requests;
