//! How plans show Kubernetes objects.
