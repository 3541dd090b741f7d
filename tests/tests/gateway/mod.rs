//! Terraform providers behind the gateway.
