"""The published figures must be those that the benchmark suite has recorded."""
import subprocess
import sys

from harness import ROOT


def test_the_tables_and_the_chart_match_the_results():
    subprocess.run([sys.executable, ROOT / "test/bench/pages.py", "--check"], check=True)
