"""Code shared by the Python benchmark drivers. See docs/benchmarks/reproducing.md."""
