"""Online backups, and their restoration into servers and clusters."""
import shutil
import subprocess
import time

import pytest

from harness import CallFailed
from harness.backups import Workload, add_bulk, client_of, interrupt
from harness.cluster import PORT, Member, configure_s3
from harness.network import Loopback
from harness.operations import await_replication
from harness.process import wait_for
from harness.server import Server, quick_environment, standalone

# No call of the workload may fail, but some do if a starved role of a cluster loses its session.
KINDS = [("standalone", []),
         *(pytest.param("cluster", arguments, marks=[pytest.mark.long, pytest.mark.deadline]) for arguments in ([], ["--nodes", "3"]))]


def bulk_rows(server):
    return int(server.rest("collections/get_stats", collectionName="bulk")["rowCount"])


@pytest.mark.parametrize("kind, arguments", KINDS)
def test_a_backup_under_load_equals_the_model_after_kills_of_either_end(tmp_path, kind, arguments):
    there, back = tmp_path / "there", tmp_path / "back"
    with standalone(tmp_path / "first") as first:
        add_bulk(first, segments=60)
        for victim in "command", "server":
            interrupt(first, ["backup", "--to", there], there, victim)
        error = first.run("restore", "--from", there, status=1).stderr
        assert "no complete backup" in error and "--data" not in error
        earlier = Workload(first, "earlier")
        with earlier.running():
            outbound = first.json("backup", "--to", there)
        assert outbound["copiedBytes"] < outbound["sizeBytes"]

    with Server(tmp_path / "second", tmp_path / "second.log", ["rootCoord.dmlChannelNum=3", "quotaAndLimits.flushRate.enabled=false"],
                mode=kind, arguments=arguments, environment=quick_environment()) as second:
        for victim in "command", "server":
            interrupt(second, ["restore", "--from", there], second.data, victim)
        with pytest.raises(CallFailed, match="elanus restore"):
            client_of(second).insert("bulk", [-1], 1)
        assert "until 'elanus restore' has completed" in second.run("replication", "status").stdout
        second.run("restore", "--from", there)
        earlier.check(second, outbound)
        later = Workload(second, "later")
        with later.running():
            inbound = second.json("backup", "--to", back)

    with standalone(tmp_path / "third") as third:
        third.run("restore", "--from", back)
        third.kill()
        third.start()
        third.await_ready()
        earlier.check(third, outbound)
        later.check(third, inbound)
        assert bulk_rows(third) == 120_000
        error = third.run("restore", "--from", back, status=1).stderr
        assert "is not empty" in error and "--collection" in error


def test_a_second_backup_copies_what_is_new_or_damaged(tmp_path):
    location = tmp_path / "backups"
    with standalone(tmp_path / "source") as source, standalone(tmp_path / "target") as target:
        add_bulk(source, segments=2, rows=10_000)
        source.rest("collections/alter_properties", collectionName="bulk", properties={"elanus.history.seconds": "3600"})
        past = str(int(time.time() * 1000) << 18)
        first = source.json("backup", "--to", location)
        add_bulk(source, segments=1, rows=200, first=20_000)
        second = source.json("backup", "--to", location)
        print(f"copied {second['copiedBytes']} of {second['sizeBytes']} bytes")
        assert 0 < second["copiedBytes"] <= second["sizeBytes"] / 10

        damaged = max(location.rglob("compound"), key=lambda file: file.stat().st_size)
        damaged.write_bytes(damaged.read_bytes()[:-1])
        assert damaged.parent.name in target.run("restore", "--from", location, status=1).stderr
        assert target.rest("collections/list") == []
        source.run("backup", "--to", location)
        target.run("restore", "--from", location, "--name", first["name"])
        assert bulk_rows(target) == 20_000
        with pytest.raises(CallFailed, match="oldest readable time"):
            target.rest("jobs/snapshot/create", collectionName="bulk", snapshotName="past", asOf=past)

        original = next((source.data / "objects/segments").rglob("compound"))
        original.write_bytes(b"garbage")
        error = source.run("backup", "--to", tmp_path / "other", status=1).stderr
        assert "elanus verify" in error and f"{original.parent.name}/compound" in error

        smallest = min(location.rglob("compound"), key=lambda file: file.stat().st_size).parent
        shutil.copytree(smallest, damaged.parent, dirs_exist_ok=True)
        assert "instead of the expected" in source.run("restore", "--from", location, "--verify", status=1).stderr

        source.rest("collections/drop", collectionName="bulk")
        later = location / "backup-manifests/29990101T000000.000Z-1"
        later.write_text("garbage")
        assert f"{later.name} is corrupt; delete that file" in source.run("backup", "--to", location, "--keep", 1, status=1).stderr
        later.unlink()
        last = source.json("backup", "--to", location, "--keep", 1)
        assert source.run("restore", "--from", location, "--list").stdout.split()[1:] == [last["name"]], "the last one with rows is kept"
        add_bulk(source, segments=1, rows=10)
        last = source.json("backup", "--to", location, "--keep", 1)
        assert source.run("restore", "--from", location, "--list").stdout.split() == [last["name"]]
        assert len(list(location.rglob("compound"))) == 1


def test_a_location_belongs_to_one_server_and_then_to_the_one_restored_from_it(tmp_path):
    def listed():
        return sorted(file.name for file in (location / "backup-manifests").iterdir())

    location = tmp_path / "nightly"
    nightly = ["backup", "--to", location, "--keep", 2]
    with standalone(tmp_path / "old") as old, standalone(tmp_path / "new") as new:
        stray = new.json("backup", "--to", tmp_path / "stray")["name"]
        add_bulk(old, segments=1, rows=10)
        first = old.json(*nightly)["name"]
        old.kill()
        old.start()
        old.await_ready()
        second = old.json(*nightly)["name"]
        assert f"{second}, is from another server" in new.run(*nightly, status=1).stderr
        assert listed() == [first, second]

        shutil.copytree(tmp_path / "stray", location, dirs_exist_ok=True)
        assert "choose one with --name" in new.run("restore", "--from", location, status=1).stderr
        new.run("restore", "--from", location, "--name", first)
        third = new.json(*nightly)["name"]
        assert listed() == [stray, second, third]
        assert "is from another server" in old.run(*nightly, status=1).stderr


def test_a_backup_of_a_secondary_in_s3_has_the_databases_and_the_users(tmp_path):
    s3 = Member("s3", "s3", Loopback().add_host(), tmp_path)
    configure_s3(s3, "secret-key")
    aws = {"AWS_ENDPOINT_URL": f"http://{s3.address}:{PORT}", "AWS_ACCESS_KEY_ID": "elanus", "AWS_SECRET_ACCESS_KEY": "secret-key"}
    with (s3, standalone(tmp_path / "primary", token="root:Milvus") as primary,
          standalone(tmp_path / "secondary", "msgChannel.chanNamePrefix.cluster=west", token="root:Milvus") as secondary,
          standalone(tmp_path / "target", "common.security.defaultRootPassword=Another1", token="root:Another1") as target):
        primary.run("replication", "add", "--target", secondary.uri)
        notes = {"dbName": "shop", "collectionName": "notes"}
        primary.rest("databases/create", dbName="shop")
        primary.rest("collections/create", **notes, dimension=2)
        primary.rest("users/create", userName="reader", password="Secret12")
        primary.rest("roles/create", roleName="readers")
        primary.rest("roles/grant_privilege_v2", **notes, roleName="readers", privilege="Query")
        primary.rest("users/grant_role", userName="reader", roleName="readers")
        primary.rest("entities/insert", **notes, data=[{"id": 1, "vector": [1, 0]}])
        await_replication(primary, secondary)
        assert secondary.rest("entities/query", **notes, filter="id == 1")
        assert "readers" in secondary.rest("users/describe", userName="reader")

        primary.run("backup", "--to", tmp_path / "denied", status=1, ELANUS_TOKEN="reader:Secret12")
        secondary.run("backup", "--to", "s3://backups/daily", **aws)
        target.run("restore", "--from", "s3://backups/daily", **aws)

        assert target.rest("collections/list") == []
        target.await_idle()
        target.token = "reader:Secret12"
        assert len(target.rest("entities/query", **notes, filter="id == 1")) == 1

        single = ["restore", "--from", "s3://backups/daily", "--collection", "shop.notes", "--as", "default.notes"]
        primary.run(*single, status=1, ELANUS_TOKEN="reader:Secret12", **aws)
        primary.run(*single, **aws)
        assert int(primary.rest("collections/get_stats", collectionName="notes")["rowCount"]) == 1


def test_a_resync_keeps_the_old_data_until_the_new_is_complete(tmp_path):
    with standalone(tmp_path / "east") as primary, standalone(tmp_path / "west", "msgChannel.chanNamePrefix.cluster=west") as target:
        kept = target.data / "objects/.quarantine/resync"
        resync = ["replication", "resync", "--target", target.uri, "--yes"]
        add_bulk(primary, segments=30, rows=10)
        add_bulk(target, segments=2, rows=10)
        client_of(target).insert("bulk", [20], 1)
        old, lost = (target.data / "objects/segments").rglob("compound")
        lost.unlink()
        kept.mkdir(parents=True)
        (kept / "backup-files").write_text("not a directory")
        assert "cannot back up its old data" in primary.run(*resync, status=1).stderr
        target.kill()
        assert old.exists()
        (kept / "backup-files").unlink()
        target.start()
        target.await_ready()

        with subprocess.Popen(primary.client_command(*resync), env=primary.environment) as command:
            while not (kept / "backup-manifests").exists():
                assert command.poll() is None
                time.sleep(0.001)
            primary.kill()
            command.kill()
        wait_for("the backup", lambda: not (kept / "pending").exists())
        with standalone(tmp_path / "rescue") as rescue:
            rescue.run("restore", "--from", kept)
            assert bulk_rows(rescue) == 11

        primary.start()
        primary.await_ready()
        primary.run(*resync)
        assert bulk_rows(target) == 300 and list(kept.rglob("compound")), "the primary never had that collection"
        shutil.rmtree(kept)
        primary.run(*resync)
        assert bulk_rows(target) == 300 and not list(kept.rglob("compound"))
