#!/usr/bin/env python3
"""Runs the workloads of suite.toml with their peers, and records the results in docs/benchmarks/results.json.

    python test/bench/suite.py [WORKLOAD...] --data DIRECTORY

Without a workload, it runs all of them. A workload's results are replaced only if all of its commands have succeeded.
Run it from the root of the repository, and then pages.py, which makes the tables and the chart from the results.
docs/benchmarks/reproducing.md describes the data and the peers. Needs an otherwise idle Linux machine.
"""
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import Any

from harness import ELANUS, ROOT
from harness.cli import new_parser

DRIVERS = Path(__file__).parent
RESULTS = ROOT / "docs/benchmarks/results.json"


def describe_machine() -> str:
    processors = Path("/proc/cpuinfo").read_text()
    model, family, number = (re.findall(rf"^{name}\s*: (.*)", processors, re.MULTILINE)[:1] or ["unknown"]
                             for name in ("model name", "cpu family", "model"))
    simd = "AVX-512" if "avx512f" in processors else "AVX2" if "avx2" in processors else "128-bit SIMD"
    memory_gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return f"{os.process_cpu_count()} cores of {model[0]} (family {family[0]}, model {number[0]}, {simd}), {memory_gib:.0f} GiB of memory"


def describe_build(launcher: Path) -> str:
    """Returns the commit of the checkout that has `launcher`, and the commit's date."""
    return subprocess.check_output(["git", "log", "-1", "--format=%h of %cs"], cwd=launcher.parent, text=True).strip()


def run_driver(command: str, values: dict[str, list[str]]) -> list[dict[str, Any]]:
    """Runs a command of suite.toml, copies its output, and returns the measurements in it, except for those of the baseline."""
    driver, *words = shlex.split(command)
    arguments = []
    for word in words:
        name, _, rest = word.partition("/")
        arguments += [os.path.join(value, rest) if rest else value for value in values[name]] if name in values else [word]
    print("==", command, flush=True)
    measurements = []
    interpreter = [sys.executable] if driver.endswith(".py") else []
    with subprocess.Popen([*interpreter, DRIVERS / driver, *arguments], stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            if line.startswith("{") and (measurement := json.loads(line)).pop("launcher", None) not in values["BASELINE"]:
                measurements.append(measurement)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, command)
    return measurements


def main() -> None:
    workloads = tomllib.loads((DRIVERS / "suite.toml").read_text())
    parser = new_parser(__doc__)
    parser.add_argument("workloads", nargs="*", choices=workloads, metavar="WORKLOAD", help=", ".join(workloads))
    parser.add_argument("--data", type=Path, required=True, help="the directory of the data sets")
    parser.add_argument("--launcher", type=Path, default=ELANUS, help="bin/elanus of the checkout to measure")
    parser.add_argument("--baseline", type=Path, help="another launcher, for the drivers that compare two; its figures are only printed")
    parser.add_argument("--disk", type=Path, default=ROOT / "target", help="a directory on the disk that the cold searches measure")
    args = parser.parse_args()
    args.disk.mkdir(parents=True, exist_ok=True)
    failed = []
    for name in args.workloads or workloads:
        with tempfile.TemporaryDirectory(dir=args.disk) as work:
            values = {"DATA": [str(args.data)], "WORK": [work], "ELANUS": [str(args.launcher)],
                      "BASELINE": [str(args.baseline)] if args.baseline else []}
            try:
                runs = {run: {"command": command, "measurements": run_driver(command, values)} for run, command in workloads[name].items()}
            except subprocess.CalledProcessError as failure:
                failed.append(f"{name}: {failure}")
                continue
        results = json.loads(RESULTS.read_text()) if RESULTS.exists() else {}
        results[name] = {"build": describe_build(args.launcher), "machine": describe_machine(), "runs": runs}
        RESULTS.write_text(json.dumps({each: results[each] for each in workloads if each in results}, indent=1) + "\n")
    sys.exit("\n".join(failed) or None)


if __name__ == "__main__":
    main()
