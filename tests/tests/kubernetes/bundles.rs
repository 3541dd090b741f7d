//! YAML files and the output of `helm template` as resources.
