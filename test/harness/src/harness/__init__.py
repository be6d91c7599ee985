"""Code shared by the Python tests, scripts and benchmarks. See "Python" in CONTRIBUTING.md."""
import os
import shutil
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
_launcher = os.environ.get("ELANUS", str(ROOT / "bin/elanus"))
ELANUS = os.path.realpath(shutil.which(_launcher) or _launcher)  # Resolved once, so that a run uses one build throughout.
LONG = bool(os.environ.get("LONG"))  # Selects the full sizes.
SEED = int(os.environ.get("SEED") or 1)  # Fixed, unless a long run or the repetition of one chooses another.


class Failure(Exception):
    """The system under test did not do what it must, or could not be started."""


class CallFailed(Exception):
    """A call returned an error or timed out. If it was a write, its outcome is unknown."""
