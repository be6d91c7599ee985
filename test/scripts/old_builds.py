#!/usr/bin/env python3
"""Writes data with the builds of earlier cluster versions, kills them, and compares every read after a start of this build.

- `directory`: the old build must still open a directory whose conversion has failed. The conversion is killed in each of its steps.
- `object`, `kafka`: the stores of a cluster with that WAL. A backup of the old cluster is restored, and continued by the new one.

The commits are built once, in --builds. Requires the Git history, pymilvus 3 and the stores of `elanus cluster`.
"""
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from write_data_directory import ROOT as LOGIN
from write_data_directory import SETTINGS, RecordingServer, write_catalog, write_history, write_scalars, write_vectors

from harness import ELANUS, ROOT, CallFailed, Failure
from harness.cli import new_parser, run_script
from harness.process import Workspace, wait_for

COMMITS = {1: "1947a9e55", 3: "72f11d8fa", 4: "25c2e0ada", 7: "9680c84e4"}
FIRST_UNCONVERTED = 7
WITHOUT_RECALL_TARGET = COMMITS[1], COMMITS[3]
CASES = ["1:directory", "3:directory", "4:directory", "7:directory", "4:object", "4:kafka", "7:object", "7:kafka"]
Reads = list[dict[str, Any]]


def build(version: int, builds: Path) -> Path:
    """Returns the launcher of the distribution."""
    source = builds / COMMITS[version]
    launcher = source / "dist/target/elanus/bin/elanus"
    if not launcher.exists():
        source.mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(["git", "-C", ROOT, "archive", COMMITS[version]], check=True, capture_output=True).stdout
        subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)
        subprocess.run([ROOT / "mvnw", "-B", "-q", "-f", source / "pom.xml", "-pl", "dist", "-am", "-Dmaven.test.skip", "-Dfast",
                        "package"], check=True)
        launcher.parent.mkdir(exist_ok=True)
        shutil.copy(source / "bin/elanus", launcher)
    return launcher


class Deployment(RecordingServer):
    """A standalone server, or a cluster of one node with the given WAL."""

    def __init__(self, launcher: Path | str, directory: Path, shape: str) -> None:
        directory.mkdir(exist_ok=True)
        options = {} if shape == "directory" else {"mode": "cluster", "arguments": ["--nodes=1", f"--set=mq.type={shape}"]}
        unknown = {"elanus.search.recall"} if any(commit in Path(launcher).parts for commit in WITHOUT_RECALL_TARGET) else set()
        super().__init__(launcher, directory, {key: value for key, value in SETTINGS.items() if key not in unknown}, **options)

    def put_object(self, name: str, content: bytes) -> None:
        if self.mode == "standalone":
            super().put_object(name, content)
        else:  # versitygw keeps each object in a file.
            [identity] = self.data.glob("versitygw/*/*/store-identity")
            (identity.parent / name).parent.mkdir(exist_ok=True)
            (identity.parent / name).write_bytes(content)

    def elanus(self, *arguments: object) -> str:
        return self.run(*arguments, ELANUS_TOKEN=LOGIN).stdout

    def replay(self, reads: Reads) -> None:
        for name in "vectors", "scalars", "history", "large":
            wait_for(f"{name} to be loaded", lambda name=name: self.call("entities/query", collectionName=name, filter="", limit=1),
                     tolerate=CallFailed)
        for read in reads:
            actual = self.call(read["route"], read["user"], read["key"], **read["body"])
            if not contains(actual, read["data"]):
                raise Failure(f"{read['route']} of {read['body']} returns {actual} instead of {read['data']}")


def contains(actual: Any, expected: Any) -> bool:
    """Objects may have gained members; everything else must be equal."""
    if isinstance(expected, dict) and isinstance(actual, dict):
        return all(name in actual and contains(actual[name], value) for name, value in expected.items())
    if isinstance(expected, list) and isinstance(actual, list):
        return len(actual) == len(expected) and all(map(contains, actual, expected, strict=True))
    return actual == expected


def write_large(server: RecordingServer) -> Iterator[None]:
    """Columns of several checksum blocks."""
    name = {"collectionName": "large"}
    server.call("collections/create", **name, dimension=256, metricType="L2", params={"consistencyLevel": "Strong"})
    server.call("entities/insert", **name, data=[{"id": i, "vector": [i] * 256, "text": str(i) * 200} for i in range(2500)])
    server.flush("large")
    yield
    server.record("entities/query", **name, filter="id % 250 == 249", outputFields=["*"])
    server.record("entities/query", **name, filter="", outputFields=["count(*)"])


def write(old: Deployment, before_kill: Callable[[], object] = lambda: None) -> Reads:
    with old:
        parts = [part(old) for part in (write_vectors, write_scalars, write_history, write_catalog, write_large)]
        for part in parts * 2:
            next(part, None)
        before_kill()
    return old.reads


def check_failed_conversion(old: Deployment, new: Deployment, reads: Reads) -> None:
    """A file in the place of the staging directory fails its writes, as a full disk would."""
    obstacle = new.data / "objects/.conversion"
    obstacle.touch()
    new.start()
    wait_for("the conversion to fail", lambda: not new.is_alive())
    if "cannot be converted" not in new.output():
        raise Failure(f"unexpected output: {new.output()}")
    obstacle.unlink()
    with old:
        old.replay(reads)


def kill_in_each_step(new: Deployment) -> None:
    """Each start resumes the previous one, and is killed as soon as its files show the next step."""
    staging, old_format = new.data / "objects/.conversion", (new.data / "FORMAT").read_text()
    plan, identity = staging / "plan", new.data / "objects/store-identity"

    def staged() -> int:
        return len(list(staging.glob("objects/segments/*/*/*/manifest")))

    def read_identity() -> str | None:
        return identity.read_text() if identity.exists() else None

    segments, old_identity = len(list(new.data.glob("objects/segments/*/*/*/manifest"))), read_identity()
    steps = {"staging": lambda: staged() > 0,
             "raising FORMAT": lambda: (new.data / "FORMAT").read_text() != old_format,
             "installing objects": lambda: staged() < segments,
             "writing identities": lambda: read_identity() != old_identity,
             "cleaning": lambda: not plan.exists()}
    for step, has_begun in steps.items():
        new.start()
        while not has_begun():
            new.require_alive()
            time.sleep(0.001)
        new.kill()
        print(f"  killed after {step}: {staged()} of {segments} segments staged, plan: {plan.exists()}", flush=True)


def check_directory(version: int, launcher: Path, workspace: Workspace) -> None:
    old, new = (Deployment(each, workspace.directory, "directory") for each in (launcher, ELANUS))
    workspace.processes += [old, new]
    reads = write(old)
    if version < FIRST_UNCONVERTED:
        # On a copy, because the old build would flush the writes that only the WAL has.
        shutil.copytree(old.data, workspace.directory / "failed/data")
        copies = [Deployment(each, workspace.directory / "failed", "directory") for each in (launcher, ELANUS)]
        workspace.processes += copies
        check_failed_conversion(*copies, reads)
        kill_in_each_step(new)
    with new:
        new.replay(reads)
        new.elanus("verify")


def check_cluster(shape: str, launcher: Path, workspace: Workspace) -> None:
    old, new = (Deployment(each, workspace.directory, shape) for each in (launcher, ELANUS))
    backups = workspace.directory / "backups"

    def back_up_and_write_again() -> None:
        old.elanus("backup", "--to", backups)
        old.call("entities/insert", collectionName="large", data=[{"id": -1, "vector": [0] * 256}])

    reads = write(old, back_up_and_write_again)
    with new:
        [row] = wait_for("the last write", lambda: new.call("entities/get", collectionName="large", id=[-1]), tolerate=CallFailed)
        new.call("entities/delete", collectionName="large", filter=f"id == {row['id']}")
        new.replay(reads)
        new.elanus("verify")
        [first] = (file.name for file in (backups / "backup-manifests").iterdir())
        new.elanus("backup", "--to", backups)
    for choice in ["--name", first], []:
        with Deployment(ELANUS, workspace.directory / f"restored-{len(choice)}", "directory") as restored:
            restored.elanus("restore", "--from", backups, *choice)
            # A backup has no jobs and no idempotency keys.
            restored.replay([read for read in reads if not read["key"] and not {"jobId", "jobID"} & read["body"].keys()])


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("cases", nargs="*", default=CASES, metavar="VERSION:SHAPE", help=f"default: {' '.join(CASES)}")
    parser.add_argument("--builds", type=Path, default=ROOT / "target/old-builds")
    options = parser.parse_args()
    for case in options.cases:
        number, shape = case.split(":")
        launcher = build(int(number), options.builds.resolve())
        print(case, flush=True)
        with Workspace("old-build") as workspace:
            if shape == "directory":
                check_directory(int(number), launcher, workspace)
            else:
                check_cluster(shape, launcher, workspace)
    print("passed")


if __name__ == "__main__":
    run_script(main)
