"""A short run of replication_chaos.py. Requires pytest and pymilvus. $ELANUS names the launcher, and $SEED the seed."""
import subprocess
import sys

import pytest

from harness import ROOT, SEED

TIMEOUT_SECONDS = 900


@pytest.mark.long
def test_faults_switchovers_and_promotion():
    """One scenario, because each start takes seconds. Five rounds include every kind of fault."""
    command = [sys.executable, ROOT / "test/scripts/replication_chaos.py", f"--seed={SEED}", "--rounds=5",
               "--switchovers=2", "--promotions=1", "--verbose"]
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT_SECONDS)
    assert result.returncode == 0, result.stdout
