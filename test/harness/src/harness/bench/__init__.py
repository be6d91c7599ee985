"""Code shared by the benchmark drivers in test/bench. See docs/benchmarks/reproducing.md."""
