//! Terraform's projects and modules.

mod branches;
mod colleagues;
mod cue;
pub mod differential;
mod evaluation;
mod fidelity;
mod files;
mod grants;
mod language;
mod limits;
mod mistakes;
mod newer;
mod outputs;
mod project;
mod provisioners;
mod reach;
mod refactoring;
pub mod simple;
mod sources;
mod states;
mod targets;
